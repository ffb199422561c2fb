package sockets

import (
	"context"
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// BenchmarkNotify measures an event for n listeners that nobody reads: what a
// room's goroutine pays.
func BenchmarkNotify(b *testing.B) {
	for _, n := range []int{0, 1, 2000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.ReportAllocs()
			s := New(context.Background(), Options{})
			for range n {
				s.topics.notifications.add(&outbox{wake: make(chan struct{}, 1), end: &closing{}}, nil)
			}
			for b.Loop() {
				s.Notify(room.PeerAdded{ID: "room", Peer: "peer"})
			}
		})
	}
}
