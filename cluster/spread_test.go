package cluster

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// A burst of 200 creations over four nodes spreads within ±10 %, through
// whichever nodes it enters and however long calls take.
func TestBurstSpreads(t *testing.T) {
	for _, entries := range []int{1, 2, 4} {
		for _, delay := range []time.Duration{time.Millisecond, 20 * time.Millisecond} {
			for _, over := range []time.Duration{0, 100 * time.Millisecond, time.Minute} {
				t.Run(fmt.Sprintf("%d entries, calls of %s, within %s", entries, delay, over), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { burst(t, entries, delay, over) })
				})
			}
		}
	}
}

func burst(t *testing.T, entries int, delay, over time.Duration) {
	random := seed.Rand(t)
	ms := newFakeNet().mesh(t, "f1@h", "f2@h", "f3@h", "f4@h")
	for i, m := range ms {
		m.local.tracks = i // unequal load must not attract the whole burst
		m.hook(func(string) { time.Sleep(below(random, delay+1)) })
	}
	done := make(chan error, 200)
	for i := range 200 {
		go func() {
			time.Sleep(below(random, over+1))
			_, err := ms[i%entries].router.Create(context.Background(), room.Config{})
			done <- err
		}()
	}
	for range 200 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	for _, m := range ms {
		if n := m.local.count(); n < 45 || n > 55 {
			t.Errorf("%s has %d rooms of 200", m.name, n)
		}
	}
}

func TestAddedPeersCountAsLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := newFakeNet().mesh(t, "f1@h", "f2@h")
		createTen := func(want int) {
			t.Helper()
			for i := range 10 {
				if _, err := ms[i%2].router.Create(t.Context(), room.Config{}); err != nil {
					t.Fatal(err)
				}
			}
			if got := ms[1].local.count(); got != want {
				t.Errorf("the webinar's node has %d rooms, want %d", got, want)
			}
		}
		for i := range 100 {
			ms[1].Cluster.local.Note(room.PeerAdded{ID: "webinar", Peer: fmt.Sprint(i)})
		}
		createTen(0)
		ms[1].Cluster.local.Note(room.RoomCrashed{ID: "webinar"})
		createTen(10)
	})
}
