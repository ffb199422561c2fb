package cluster

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/testkit/silentmedia"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// silentMedia lets sockets join, and does nothing.
type silentMedia struct{ silentmedia.Room }

func (silentMedia) NewRoom(roomactor.MediaRoomOptions) (roomactor.MediaRoom, error) {
	return silentMedia{}, nil
}
func (silentMedia) AddPeer(roomactor.MediaPeerOptions) (roomactor.MediaPeer, error) {
	return silentmedia.Peer{}, nil
}

// closeReason is a socket that keeps the reason of its end.
type closeReason chan string

func (closeReason) Send([]byte)                  {}
func (c closeReason) Close(_ int, reason string) { c <- reason }

// A peer is told why it was removed, whichever node was asked to do it. An older node removes
// it without the reason.
func TestRemovalReasonIsRouted(t *testing.T) {
	t.Parallel()
	all, ids := routingLab(t, RouteTransparent)

	const want = "Peer removed: too loud"
	for i := range all {
		p, err := all[i].rooms.AddPeer(t.Context(), ids[i], room.PeerConfig{Type: room.PeerWebRTC})
		if err != nil {
			t.Fatal(err)
		}
		socket := make(closeReason, 1)
		if _, err := all[i].rooms.Join(t.Context(), ids[i], p.ID, socket); err != nil {
			t.Fatal(err)
		}
		if err := all[0].Service().RemovePeer(t.Context(), ids[i], p.ID, "too loud"); err != nil {
			t.Errorf("room of node %d: %v", i, err)
		}
		select {
		case reason := <-socket:
			if reason != want {
				t.Errorf("room of node %d: the socket closes with %q, want %q", i, reason, want)
			}
		case <-time.After(wait.Timeout):
			t.Errorf("room of node %d: the socket stays open", i)
		}
	}
}
