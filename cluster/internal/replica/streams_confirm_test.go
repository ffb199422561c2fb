package replica

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestPollJoinsWaitsForADelayedUpdate(t *testing.T) {
	s := newSim(t, 3)
	owner, media := s.nodes[0], s.nodes[1]
	createRooms(owner, "r", 1)
	_, err := owner.AddPeer("r0", "ana", room.PeerConfig{})
	if err != nil {
		t.Fatal(err)
	}
	s.flush()
	s.stalled[link{media, owner}] = true
	media.connect("r0", "ana")
	known := owner.Streams.PollJoins("r0")
	s.flush()
	if known() {
		t.Error("the poll has ended without the response of the peer's node")
	}
	clear(s.stalled)
	s.flush()
	if !known() || !slices.Contains(owner.Nodes("r0"), media.self) {
		t.Errorf("the poll has ended: %t; the room is on %v", known(), owner.Nodes("r0"))
	}
	if !owner.Streams.PollJoins("r0")() {
		t.Error("it waits although all peers are connected")
	}
}
