package cluster

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/room"
)

// silentMedia lets sockets join, and does nothing.
type silentMedia struct{}

func (silentMedia) NewRoom(room.MediaRoomOptions) (room.MediaRoom, error) { return silentMedia{}, nil }
func (silentMedia) AddPeer(room.MediaPeerOptions) (room.MediaPeer, error) { return silentMedia{}, nil }
func (silentMedia) Attach(func([]byte))                                   {}
func (silentMedia) Receive([]byte) error                                  { return nil }
func (silentMedia) Detach()                                               {}
func (silentMedia) Close()                                                {}

// closeReason is a socket that keeps the reason of its end.
type closeReason chan string

func (closeReason) Send([]byte)                  {}
func (c closeReason) Close(_ int, reason string) { c <- reason }

// A peer is told why it was removed, whichever node was asked to do it. An older node removes
// it without the reason.
func TestRemovalReasonIsRouted(t *testing.T) {
	t.Parallel()
	inBothFormats(t, RouteTransparent, removalReasonIsRouted)
}

func removalReasonIsRouted(t *testing.T, all []*labNode, ids []room.ID) {
	last := "Peer removed"
	if all[0].client.RemoteOf(t.Context(), all[2].name).Commands {
		last += ": too loud"
	}
	all[2].erl.Handle("Elixir.Fishjam.Local.Room", "remove_peer", 3, nil) // as before there were reasons
	for i, want := range []string{"Peer removed: too loud", "Peer removed: too loud", last} {
		p, err := all[i].rooms.AddPeer(t.Context(), ids[i], room.PeerConfig{Type: room.PeerWebRTC})
		if err != nil {
			t.Fatal(err)
		}
		socket := make(closeReason, 1)
		if _, err := all[i].rooms.Join(t.Context(), ids[i], p.ID, socket); err != nil {
			t.Fatal(err)
		}
		if err := room.RemovePeer(t.Context(), all[0].Service(), ids[i], p.ID, "too loud"); err != nil {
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
