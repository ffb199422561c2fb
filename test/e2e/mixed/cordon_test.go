//go:build e2e

package mixed

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The cordon of a Jellyfish node survives the restart of the only Fjord node, and reaches a node
// that joins later. Jellyfish in turn respects the cordon of a Fjord node.
func TestCordonPersistsAndSpreads(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	d := w.double("d1@localhost", elixir.Jellyfish)
	settings := []string{"FJ_DIST_NODES", "d1@localhost", "FJ_RESOURCES_BASE_PATH", t.TempDir()}
	f1 := w.fjord("f1@localhost", settings...)
	members(t, 3*time.Second, 2, f1)
	says := func(f *testkit.Fjord, code int, text string, args ...string) {
		t.Helper()
		if got := command(t, f, args...); got.code != code || !strings.Contains(got.out, text) {
			t.Errorf("fjord %q: status %d, %s\nwant status %d and %q", args, got.code, got.out, code, text)
		}
	}
	avoids := func(f *testkit.Fjord, address string) {
		t.Helper()
		if got := spread(t, f, 6); got[address] != 0 {
			t.Errorf("%s placed rooms on the cordoned node: %v", f.Name, got)
		}
	}
	says(f1, 1, `"d2@localhost" is not known; the nodes are d1@localhost, f1@localhost`, "cordon", "d2@localhost")
	says(f1, 0, "d1@localhost is cordoned: 0 rooms left.\nwarning: d1@localhost (jellyfish-0.5) ignores the cordon", "cordon", "'D1@localhost' \n")
	says(f1, 1, "no other node accepts new rooms", "cordon", "f1@localhost")

	f1.Kill(t)
	f1 = w.fjord("f1@localhost", settings...)
	f1.WaitLog(t, time.Second, `node is cordoned.*d1@localhost|d1@localhost.*node is cordoned`)
	members(t, 3*time.Second, 2, f1)
	avoids(f1, "d1:1")

	f2 := w.fjord("f2@localhost", "FJ_DIST_NODES", "d1@localhost")
	members(t, 3*time.Second, 3, f1, f2)
	avoids(f2, "d1:1")
	says(f2, 0, "cordoned: d1@localhost", "check")
	if report := clusterOf(f2); !slices.Equal(report.Cordons, []string{"d1@localhost"}) || !peerOf(f2, "d1@localhost").Cordoned {
		t.Errorf("GET /cluster: %+v", report)
	}

	says(f2, 0, "d1@localhost is not cordoned", "cordon", "--undo", "d1@localhost")
	testkit.Within(t, time.Second, "it gets rooms again", func() bool { return answers(t, f1).Address == "d1:1" })
	f3 := w.fjord("f3@localhost", "FJ_DIST_NODES", "d1@localhost")
	members(t, 3*time.Second, 4, f1, f3)
	says(f3, 0, "f3@localhost is empty", "cordon", "f3@localhost", "--wait")
	avoids(d.REST, "f3:1")
	avoids(f3, "f3:1")
	d.Clean(t)
}

// In a spanning room, a cordoned node keeps its peer and gets no new one. It is empty only when
// that peer has left, although another node owns the room.
func TestCordonOfSpanningNode(t *testing.T) {
	t.Parallel()
	c := spanlab.Start(t, nil)
	id, owner, cordoned, _ := c.Room("")
	first := c.Join(cordoned, id)
	var status struct{ Rooms int }
	path := "/cluster/nodes/" + cordoned.Name + "/cordon"
	if owner.Request(http.MethodPost, path, "", &status); status.Rooms != 1 {
		t.Errorf("%d rooms left, want 1", status.Rooms)
	}
	second := c.Join(cordoned, id)
	var at map[string]string
	testkit.Within(t, spanlab.Limit, "both peers are connected", func() bool {
		at = owner.Seats(id)
		return at[first.Account.Peer.ID] != "" && at[second.Account.Peer.ID] != ""
	})
	if at[first.Account.Peer.ID] != cordoned.Name || at[second.Account.Peer.ID] == cordoned.Name {
		t.Errorf("media nodes %v; the first peer is %s, and %s is cordoned", at, first.Account.Peer.ID, cordoned.Name)
	}
	first.Leave()
	testkit.Within(t, spanlab.Limit, "the node is empty", func() bool {
		owner.Request(http.MethodGet, path, "", &status)
		return status.Rooms == 0
	})
}
