package roomactor

import (
	"context"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestAwaitSeesThePeersNewDescriptionAtOnce(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		p := startPeople(t, room.Config{})
		var last room.Peer
		for _, name := range []string{"bo", "ana"} {
			peer, err := p.signed(name, 0, `{"name":"before"}`)
			must(t, err)
			p.join(peer.ID)
			last = peer
		}
		rename, err := room.ReadIdentityChange(last.ID, nil, map[string]any{"name": "after"})
		must(t, err)

		const delay = 70 * time.Millisecond
		began, renamed := time.Now(), make(chan error, 1)
		time.AfterFunc(delay, func() { renamed <- p.Moderate(t.Context(), p.room, rename) })
		seen := room.Await(t.Context(), time.Second, func(ctx context.Context) bool {
			r, err := p.Get(room.WithPeerNamed(ctx, "ana"), p.room)
			if err != nil || len(r.Peers) != 1 || r.Peers[0].Endpoint().Decoded == nil {
				t.Fatalf("%+v, %v", r.Peers, err)
			}
			return r.Peers[0].Endpoint().AnyProfile().Name == "after"
		})

		if took := time.Since(began); !seen || took != delay {
			t.Errorf("seen: %v after %v, want it after %v", seen, took, delay)
		}
		must(t, <-renamed)
	})
}
