package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Some nodes have exited, and the rest stop together. Rooms and connections are anywhere.
func TestLastStopClosesEverythingOnce(t *testing.T) {
	eachSeed(t, 30, func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 3))
		s := newSimWithDisks(t, 1+random.IntN(4))
		anyNode := func() *simNode { return s.nodes[random.IntN(len(s.nodes))] }
		const rooms, peers = 4, 3
		for i := range rooms {
			id, owner := room.ID(fmt.Sprint("r", i)), anyNode()
			err := owner.Create(room.Config{RoomID: id, Persistent: i > 0})
			for p := range peers {
				peer, mediaNode := fmt.Sprint("p", p), anyNode()
				_, addErr := owner.AddPeer(id, peer, room.PeerConfig{})
				err = errors.Join(err, addErr)
				s.flush()
				mediaNode.connect(id, peer)
				mediaNode.Observe(peer, room.TrackAdded{ID: id, Track: room.Track{ID: "of " + peer}}, "")
				if random.IntN(2) == 0 {
					mediaNode.Interrupt(id, peer, s.now)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		s.flush()
		s.outside = nil
		split := random.IntN(len(s.nodes))
		for _, n := range s.nodes[:split] {
			n.exited, n.side = true, random.IntN(2) // its process may still be connected
		}
		s.flush()
		stopping := s.nodes[split:]
		for round, done := 0, map[*simNode]bool{}; len(done) < len(stopping); round++ {
			if round == 5 {
				t.Fatal("the nodes wait for each other")
			}
			for _, i := range random.Perm(len(stopping)) {
				if n := stopping[i]; !done[n] && !n.Close(LastStop{Crashed: true, First: i == 0}) {
					done[n] = true
				}
			}
			s.flush()
		}
		events := strings.Join(s.outside, " ")
		for kind, want := range map[string]int{
			"PeerDisconnected": (rooms - 1) * peers, "TrackRemoved": rooms * peers, "PeerDeleted": peers, "RoomCrashed": 1, "PeerConnected": 0,
		} {
			if got := strings.Count(events, kind); got != want {
				t.Errorf("%d of %s, want %d", got, kind, want)
			}
		}
	})
}

func TestRestoreNamesExpiredRooms(t *testing.T) {
	s := newSimWithDisks(t, 1)
	n := s.nodes[0]
	for id, valid := range map[room.ID]time.Duration{"expired": time.Hour, "deleted": time.Hour, "valid": 3 * time.Hour} {
		if err := errors.Join(n.Create(room.Config{RoomID: id}), n.Do(id, room.Retain{Until: s.now.Add(valid)})); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.Delete("deleted", false); err != nil {
		t.Fatal(err)
	}
	s.restartAll(2 * time.Hour)
	if got := fmt.Sprint(s.nodes[0].TakeExpired()); got != "[expired]" {
		t.Errorf("expired: %s", got)
	}
}
