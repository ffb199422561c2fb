//go:build e2e

package mixed

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The package's example stores every visit through a rolling restart of Fjord. Its VM is killed before
// the second node stops, and starts again when that node has returned.
func TestAttendanceMissesNoVisit(t *testing.T) {
	c := spanlab.Start(t, map[string]string{"FJ_DIST_HIDDEN_FROM_BEAM": "true"})
	dir := filepath.Join(c.MixPackage(), "client", "elixir")
	script := filepath.Join(testkit.Root(t), "test", "e2e", "mixed", "testdata", "attendance.exs")
	var peers []string
	join := func(n *spanlab.Node) *spanlab.Peer {
		p := c.Join(n, n.MustPostRoom(t, "").ID, spanlab.Audio("voice"))
		peers = append(peers, p.Peer.ID)
		return p
	}
	visit := func(nodes ...*spanlab.Node) {
		for _, n := range nodes {
			join(n).Leave()
		}
	}
	var earlier string
	app := c.Mix(dir, "run", script)
	allStored := func() {
		t.Helper()
		for _, peer := range peers {
			testkit.Within(t, mixLimit, "the visit of "+peer+" is stored", func() bool {
				if app.Exited() {
					t.Fatal(app.Log())
				}
				return strings.Contains(earlier+app.Log(), "stored "+peer)
			})
		}
	}
	visit(c.Nodes...)
	allStored()
	app.WaitLog(t, mixLimit, "stored "+peers[0]+`(?s:.*)cursor stored`)

	for i, n := range c.Nodes {
		join(n) // the node's stop ends this visit
		if visit(c.Nodes...); i == 1 {
			app.Kill(t)
			earlier = app.Log()
		}
		n.Terminate()
		visit(c.Others(n)...)
		n.Start()
		c.WaitTrunks(spanlab.Limit)
		if visit(n); i == 1 {
			app = c.Mix(dir, "run", script)
		}
	}
	allStored()
	if strings.Contains(app.Log(), peers[0]) || strings.Contains(earlier+app.Log(), "may be missing") {
		t.Errorf("the application has not resumed from its cursor:\n%s", app.Log())
	}
}
