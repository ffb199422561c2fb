package mixed

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// The first view after a freeze names the node, and so does every later one until it responds again.
func TestFrozenNodeIsSilentInEveryList(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		asks, frozen := c.Nodes[0], c.Nodes[1]
		silent := func() bool {
			var view overview.View
			asks.Request(http.MethodGet, "/cluster/view", "", &view)
			return slices.ContainsFunc(view.Problems, func(p overview.Problem) bool { return p.Kind == overview.KindSilent && p.About == frozen.Name })
		}
		lacking := func() (lists int) {
			for _, path := range []string{"/cluster/rooms", "/cluster/peers", "/cluster/history"} {
				var list struct{ MissingNodes []nodes.Missing }
				asks.Request(http.MethodGet, path, "", &list)
				lists += len(list.MissingNodes)
			}
			return lists
		}
		if silent() || lacking() > 0 {
			t.Fatal("a node that responds is reported")
		}

		const lasts = 30 * time.Second
		began := time.Now()
		c.Freeze(frozen, lasts)
		for time.Since(began) < lasts-10*time.Second {
			named, lists := silent(), lacking()
			if !named || lists != 3 {
				t.Fatalf("after %s: the view names the node: %v, and %d of 3 lists do", time.Since(began), named, lists)
			}
			time.Sleep(time.Second)
		}

		time.Sleep(lasts - time.Since(began))
		testkit.Within(t, spanlab.Limit, "the node responds again", func() bool { return !silent() && lacking() == 0 })
	})
}
