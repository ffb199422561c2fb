//go:build e2e

package mixed

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const mixLimit = 90 * time.Second

func mixSucceeds(t *testing.T, p *testkit.Process) {
	t.Helper()
	if code := p.WaitExit(t, mixLimit); code != 0 {
		t.Fatalf("mix exits with %d:\n%s", code, strings.ReplaceAll(p.Log(), "written\n", ""))
	}
}

// TestMixPackage runs the package's ExUnit tests with the fake, and with three hidden nodes.
func TestMixPackage(t *testing.T) {
	dir := filepath.Join(spanlab.New(t).MixPackage(), "client", "elixir")
	mixSucceeds(t, testkit.Start(t, testkit.Command{Path: "mix", Args: []string{"test"}, Dir: dir}))
	for _, mode := range []string{"off", "spanning"} {
		t.Run(mode, func(t *testing.T) {
			c := spanlab.New(t)
			for range 3 {
				c.AddNode(map[string]string{"FJ_ROOM_ROUTING": mode, "FJ_PEER_HOST": "", "FJ_DIST_HIDDEN_FROM_BEAM": "true", "FJ_COMPONENTS_USED": "recording"}).Start()
			}
			for _, n := range c.Nodes {
				testkit.Within(t, spanlab.Limit, "the cluster has formed", func() bool {
					return n.Metric("fjord_cluster_members") == 3 && n.Status("GET", "/readyz", "") == 200
				})
			}
			mixSucceeds(t, c.Mix(dir, "test"))
		})
	}
}

// Through a rolling restart and a kill, no call fails, nothing is created twice, and each event arrives once.
//
//fjord:soak load
func TestSubscribersMissNoEvent(t *testing.T) {
	c := spanlab.Start(t, map[string]string{"FJ_DIST_HIDDEN_FROM_BEAM": "true", "FJ_REGION": "one"})
	app := c.RunMixProject("testdata/subscribers.exs")
	writes := func() {
		before := len(app.Matches("written"))
		testkit.Within(t, mixLimit, "the application writes", func() bool { return app.Exited() || len(app.Matches("written")) >= before+20 })
		if app.Exited() {
			mixSucceeds(t, app)
		}
	}
	writes()
	for _, n := range c.Nodes {
		n.Terminate()
		writes()
		n.Start()
		c.WaitTrunks(spanlab.Limit)
		writes()
	}
	app.Type(t, "")
	app.WaitLog(t, mixLimit, `preferred \S+\n`)
	for _, n := range c.Nodes {
		if strings.Contains(app.Log(), "preferred "+n.Name) {
			n.Kill(t)
		}
	}
	writes()
	app.Type(t, "")
	mixSucceeds(t, app)
}
