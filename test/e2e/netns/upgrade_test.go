//go:build e2e

package netns

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

// TestDocsUpgrade follows the manual's recipe for a node on which people talk: the call
// goes on, new rooms go elsewhere, and the node comes back when the call has ended.
func TestDocsUpgrade(t *testing.T) {
	t.Parallel()
	commands := testkit.Doc(t, "docs/operate/restarts.md", "Without spanning rooms", 4)
	const token = "k7Qz9mP2x4Lw8RtB"
	lab := testkit.NewLab(t)
	hosts, people := []*testkit.Host{lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.2/24")}, lab.AddHost("192.0.2.9/24")
	start := func(h *testkit.Host) *testkit.Fjord {
		return node(t, h, map[string]string{
			"FJ_DIST_NODE_NAME": "f@" + h.Addr(), "FJ_DIST_NODES": "f@192.0.2.1 f@192.0.2.2",
			"FJ_RPC_TIMEOUT": longRPCTimeout, "FJ_SERVER_API_TOKEN": token, "FJ_DIST_COOKIE": "w3Xn8rT5c6Vb2JyH",
		}).WaitUp(t)
	}
	nodes := []*testkit.Fjord{start(hosts[0]), start(hosts[1])}
	for _, n := range nodes {
		members(t, n, len(nodes))
	}
	var (
		held     testkit.Room
		drain    *testkit.Process
		at       int // of the node with the call
		terminal testkit.Terminal
	)
	call.While(t, people, nodes[0].API, token, func(room testkit.Room) {
		held = room
		if strings.HasPrefix(room.Address, hosts[1].Addr()) {
			at = 1
		}
		terminal = testkit.Terminal{Host: hosts[at], Env: []string{"FJ_SERVER_API_TOKEN=" + token}}
		drain = terminal.Type(t, commands[0])
		testkit.Within(t, 5*time.Second, "the node drains", func() bool { return !nodes[at].Ready() })
		for range 3 {
			if room := nodes[at].MustPostRoom(t, ""); !strings.HasPrefix(room.Address, hosts[1-at].Addr()) {
				t.Errorf("a new room is at %s", room.Address)
			}
		}
		time.Sleep(2 * time.Second) // the call goes on, see While
		if drain.Exited() || nodes[at].Exited() {
			t.Error("it has not waited for the call")
		}
	})
	if status, _, err := nodes[at].Do(http.MethodDelete, "/room/"+held.ID, ""); err != nil || status != http.StatusNoContent { // as the backend does
		t.Errorf("end the room: %d %v", status, err)
	}
	if code := drain.WaitExit(t, 10*time.Second); code != 0 {
		t.Errorf("%s: status %d: %s", commands[0], code, drain.Log())
	}
	if code := nodes[at].WaitExit(t, 10*time.Second); code != 0 {
		t.Errorf("the drained node ends with %d", code)
	}
	nodes[at] = start(hosts[at])
	testkit.Within(t, 10*time.Second, "the check ends with 0", func() bool {
		p := terminal.Type(t, commands[1])
		return p.WaitExit(t, 10*time.Second) == 0
	})
	call.Flows(t, people, nodes[at].API, token)
}
