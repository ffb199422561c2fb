package mixed

import (
	"net/http"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// In a spanning room, a cordoned node keeps its peer and gets no new one. It is empty only when
// that peer has left, although another node owns the room.
func TestCordonOfSpanningNode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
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
	})
}
