package replica

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestUnknownDeletionsOutlastAPartition(t *testing.T) {
	for _, seconds := range []int{5, 1200} {
		s := newSim(t, 3)
		near, far := s.nodes[0], s.nodes[2]
		_ = far.Create(room.Config{RoomID: "shared"})
		s.run(2)
		far.side = 1
		s.relink()
		s.run(5)
		for _, id := range []room.ID{"deleted", "kept", "reused"} {
			_ = far.Create(room.Config{RoomID: id})
		}
		for _, id := range []room.ID{"shared", "kept"} {
			for _, peer := range []string{"deleted", "kept"} {
				_, _ = far.AddPeer(id, peer, room.PeerConfig{})
			}
		}
		s.run(1)
		s.outside = nil
		err := errors.Join(near.DeleteUnknown("deleted"), near.DeleteUnknown("reused"), near.DeleteUnknown("later"),
			near.DeleteUnknownPeer("shared", "deleted"), near.DeleteUnknownPeer("kept", "deleted"))
		if err != nil {
			t.Fatal(err)
		}
		s.run(seconds)
		s.webhooks("")
		_ = near.Create(room.Config{RoomID: "reused"})
		_ = far.Create(room.Config{RoomID: "later"})
		s.webhooks("RoomCreated RoomCreated")
		s.heal()
		s.run(30)
		slices.Sort(s.outside)
		s.webhooks("PeerDeleted PeerDeleted RoomDeleted")
		for _, n := range s.nodes {
			if got := strings.Join(n.heard.facts(), " "); got != "kept kept/kept later reused shared shared/kept" {
				t.Errorf("after %d s, %s has %s", seconds, n.self, got)
			}
		}
		s.checkAgreement(nil)
	}
}

func TestKnownRoomsAndPeersAreNotUnknown(t *testing.T) {
	n := meeting(t, 1, room.Config{}).nodes[0]
	for _, err := range []error{n.DeleteUnknown("r"), n.DeleteUnknownPeer("r", n.self.Name())} {
		if !errors.Is(err, room.ErrExists) {
			t.Errorf("got %v, want ErrExists", err)
		}
	}
}
