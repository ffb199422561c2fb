//go:build e2e

package browser

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// A call moves from a single server to its successor, and back.
//
//fjord:soak a further rolling restart
func TestSpanningUpgradeRecipe(t *testing.T) {
	overlap(t, heavy)
	const spanning = "FJ_ROOM_ROUTING=spanning FJ_SECRET_KEY_BASE=change-me FJ_DIST_ENABLED=true "
	const startBlue = spanning + "FJ_DIST_NODE_NAME=blue@localhost fjord"
	const restartBlue = spanning + "FJ_DIST_NODE_NAME=blue@localhost FJ_DIST_NODES=green@localhost fjord"
	const startGreen = spanning + "FJ_DIST_NODE_NAME=green@localhost FJ_DIST_NODES=blue@localhost FJ_PORT=4002 FJ_METRICS_PORT=9468 fjord"
	rolling := testkit.Doc(t, "docs/operate/restarts.md", "Restart or upgrade a cluster", 2)
	drainNode, check := rolling[0], rolling[1]
	host := testkit.NewLab(t).AddHost("10.77.0.1/24")
	host.Run("ip", "route", "add", "default", "dev", "eth0") // browsers look for one
	terminal := testkit.Terminal{Host: host, Dir: t.TempDir()}
	blue := terminal.Serve(t, startBlue, "127.0.0.1:5002")

	m := &meeting{t: t, node: testkit.ReachFrom(host, "http://127.0.0.1:5002", nil)}
	testkit.Within(t, joinLimit, "the server is ready", m.node.Ready)
	m.room = m.node.MustPostRoom(t, "").ID
	c := &movingCall{spanningCall: &spanningCall{meeting: m, browser: startBridge(t, "chromium", "bridge.mjs", host)}, test: t}
	t.Cleanup(c.browser.close)
	for _, name := range []string{"a", "b"} {
		p := c.browser.open(t, ownSDK, name)
		m.invite().enter(p, map[string]any{"reconnect": true})
		c.pages, c.tracks = append(c.pages, p), append(c.tracks, p.both())
	}
	everyoneSees(c.pages, c.tracks)
	drain := func(from testkit.Terminal, command string, node *testkit.Process) {
		c.unnoticed(command, func() {
			if out := from.Run(t, command); !strings.Contains(out, "The server has ended.") {
				t.Errorf("%s: %s", command, out)
			} else {
				t.Log(out)
			}
			node.WaitExit(t, joinLimit)
		})
	}

	green := terminal.Serve(t, startGreen, "127.0.0.1:4002")
	drain(terminal, drainNode, blue)

	blue = terminal.Serve(t, restartBlue, "127.0.0.1:5002")
	testkit.Within(t, joinLimit, check+" succeeds", func() bool { return terminal.Type(t, check).WaitExit(t, joinLimit) == 0 })
	drain(terminal, drainNode+" --port 4002", green)

	// A node that would refuse the clients' tokens gets none of them.
	terminal.Serve(t, strings.Replace(startGreen, "change-me", "another", 1), "127.0.0.1:4002")
	testkit.Within(t, joinLimit, "the nodes know each other", func() bool {
		checking := terminal.Type(t, check)
		return checking.WaitExit(t, joinLimit) == 1 && strings.Contains(checking.Log(), "FJ_SECRET_KEY_BASE differs")
	})
	c.unnoticed("a drain without a target", func() {
		terminal.Type(t, drainNode).WaitLog(t, joinLimit, "FJ_SECRET_KEY_BASE")
		everyoneSees(c.pages, c.tracks)
	})
	if blue.Exited() {
		t.Error("the node has exited")
	}
}
