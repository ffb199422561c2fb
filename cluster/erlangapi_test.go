package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/routing"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
)

// The nodes of a fakeNet send no notifications, as if those were still in flight.
func TestAllRoomsFindsTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newFakeNet()
		ms := net.mesh(t, "f1@h", "f2@h", "f3@h")
		rooms := routing.NewAllRooms(ms[0].routes, nil, nil)
		expect := func(what string, id room.ID, want error) {
			t.Helper()
			if _, owner, err := rooms.Get(t.Context(), id); !errors.Is(err, want) || err == nil && owner != "f3@h" {
				t.Errorf("%s: on %q, %v, want %v", what, owner, err, want)
			}
		}
		if _, err := ms[2].local.Create(t.Context(), room.Config{RoomID: "r"}); err != nil {
			t.Fatal(err)
		}
		expect("without a notification", "r", nil)
		expect("an unknown room", "none", room.ErrNotFound)

		ms[0].others.Event("f2@h", room.RoomCreated{ID: "r"}, time.Now())
		expect("with an outdated notification", "r", nil)
		ms[0].others.Event("f2@h", room.RoomDeleted{ID: "r"}, time.Now())

		ms[1].freeze()
		began := time.Now()
		if expect("beside a frozen node", "r", nil); time.Since(began) > 0 {
			t.Errorf("the search waited %v for the frozen node", time.Since(began))
		}
		expect("a room that the frozen node may have", "none", room.ErrUnreachable)
		ms[1].unfreeze()

		ms[0].others.Event("f3@h", room.RoomCreated{ID: "r"}, time.Now())
		net.unlink("f1@h", "f3@h", node.ErrClosedByPeer)
		expect("on a disconnected node", "r", room.ErrUnreachable)
	})
}
