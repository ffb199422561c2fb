package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/creation"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// storm creates one id n times at once through the nodes in turn.
func storm(ms []*fakeMember, n int, id room.ID, delay func() time.Duration) (made int, errs []error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			time.Sleep(delay())
			_, err := ms[i%len(ms)].router.Create(context.Background(), room.Config{RoomID: id})
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				made++
			} else {
				errs = append(errs, err)
			}
		})
	}
	wg.Wait()
	return made, errs
}

// below is a random duration from 0 up to, but excluding, limit.
func below(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

func copies(ms []*fakeMember, id room.ID) (n int) {
	for _, m := range ms {
		if m.local.Has(id) {
			n++
		}
	}
	return n
}

func TestOneIDStorm(t *testing.T) {
	for _, slow := range []time.Duration{0, 5 * time.Millisecond, 100 * time.Millisecond} {
		t.Run(slow.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := seed.Rand(t)
				ms := newFakeNet().mesh(t, "f1@h", "f2@h", "f3@h", "f4@h")
				for _, m := range ms {
					m.hook(func(string) { time.Sleep(below(random, slow+1)) })
				}
				for i := range 5 {
					id := room.ID(fmt.Sprintf("room%d", i))
					made, errs := storm(ms, 200, id, func() time.Duration { return below(random, slow+1) })
					if made != 1 || copies(ms, id) != 1 {
						t.Errorf("%s: %d made, %d copies", id, made, copies(ms, id))
					}
					for _, err := range errs {
						if !errors.Is(err, room.ErrExists) {
							t.Errorf("%s: %v", id, err)
						}
					}
				}
			})
		})
	}
}

// The arbiter dies somewhere in the middle: at most one copy on those who live.
func TestArbiterDiesInAStorm(t *testing.T) {
	t.Parallel()
	random := seed.Rand(t)
	for round := range 40 {
		synctest.Test(t, func(t *testing.T) {
			net := newFakeNet()
			names := []string{"f1@h", "f2@h", "f3@h", "f4@h", "f5@h"}
			ms := net.mesh(t, names...)
			id := room.ID(fmt.Sprintf("room%d", round))
			arbiter := roomid.ArbiterOf(id, names[0], names[1:])
			var living []*fakeMember
			for _, m := range ms {
				m.hook(func(string) { time.Sleep(below(random, 5*time.Millisecond)) })
				if m.name != arbiter {
					living = append(living, m)
				}
			}
			go func() {
				time.Sleep(below(random, 30*time.Millisecond))
				net.kill(arbiter)
			}()
			made, _ := storm(living, 100, id, func() time.Duration { return below(random, 30*time.Millisecond) })
			time.Sleep(time.Second)
			if n := copies(living, id); n > 1 || made > 2 {
				t.Errorf("%s: %d copies live, %d made", id, n, made)
			}
		})
	}
}

func TestFrozenArbiterIsPassedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := []string{"f1@h", "f2@h", "f3@h"}
		ms := newFakeNet().mesh(t, names...)
		var id room.ID
		for i := 0; ; i++ { // an id whose arbiter is f3
			if id = room.ID(fmt.Sprint("room", i)); roomid.ArbiterOf(id, names[0], names[1:]) == "f3@h" {
				break
			}
		}
		ms[2].freeze()
		took := elapsed(func() {
			if _, err := ms[0].router.Create(t.Context(), room.Config{RoomID: id}); err != nil {
				t.Error(err)
			}
		})
		if took > creation.TotalLimit {
			t.Errorf("took %s", took)
		}
		if _, err := ms[1].router.Create(t.Context(), room.Config{RoomID: id}); !errors.Is(err, room.ErrExists) {
			t.Error("second copy:", err)
		}
		ms[2].unfreeze()
	})
}

func TestIDIsFreeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := newFakeNet().mesh(t, "f1@h", "f2@h", "f3@h")
		for i := range 20 {
			entry := ms[i%3]
			c, err := entry.router.Create(t.Context(), room.Config{RoomID: "mine"})
			if err != nil {
				t.Fatalf("round %d: %v", i, err)
			}
			synctest.Wait() // the reservation is on its way back
			for _, m := range ms {
				if _, err := m.router.Create(t.Context(), room.Config{RoomID: "mine"}); !errors.Is(err, room.ErrExists) {
					t.Errorf("round %d: second copy through %s: %v", i, m.name, err)
				}
			}
			for _, m := range ms {
				if m.local.address == c.Address {
					_ = m.router.Delete(t.Context(), "mine")
				}
			}
		}
	})
}

func TestFailedCreationFreesTheID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := newFakeNet().mesh(t, "f1@h", "f2@h")
		ms[0].local.fail, ms[1].local.fail = room.ErrDraining, room.ErrDraining
		if _, err := ms[0].router.Create(t.Context(), room.Config{RoomID: "mine"}); err == nil {
			t.Fatal("created")
		}
		synctest.Wait()
		ms[0].local.fail, ms[1].local.fail = nil, nil
		if _, err := ms[1].router.Create(t.Context(), room.Config{RoomID: "mine"}); err != nil {
			t.Error(err)
		}
	})
}

func TestTwinsAreReportedAfterASplit(t *testing.T) {
	net := newFakeNet()
	a, b := net.addMember(t, "a@h"), net.addMember(t, "b@h")
	for _, m := range []*fakeMember{a, b} {
		for _, id := range []room.ID{"both", room.ID("only-" + m.name[:1])} {
			if _, err := m.router.Create(t.Context(), room.Config{RoomID: id}); err != nil {
				t.Fatal(err)
			}
		}
	}
	net.link("a@h", "b@h")
	a.probeAll(t)
	b.probeAll(t)
	for _, m := range []*fakeMember{a, b} {
		lines := m.log.Containing("two nodes")
		if len(lines) != 1 {
			t.Errorf("%s reports %q", m.name, lines)
			continue
		}
		for _, word := range []string{"ERROR", "room_id=both", "a@h", "b@h"} {
			if len(m.log.Containing(word)) == 0 {
				t.Errorf("%s does not say %q: %q", m.name, word, lines)
			}
		}
	}
	if copies([]*fakeMember{a, b}, "both") != 2 {
		t.Error("a copy was ended")
	}
}
