package cluster

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/creation"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

func meshOf(t *testing.T, size int) []*fakeMember {
	t.Helper()
	return newFakeNet().meshOf(t, size)
}

func (f *fakeNet) meshOf(t *testing.T, size int) []*fakeMember {
	t.Helper()
	return f.mesh(t, []string{"f1@h", "f2@h", "f3@h", "f4@h", "f5@h"}[:size]...)
}

func TestSlowMembersCauseNoDuplicate(t *testing.T) {
	t.Parallel()
	random := seed.Rand(t)
	for round := range 60 {
		synctest.Test(t, func(t *testing.T) {
			ms := meshOf(t, 2+round%4)
			for _, m := range ms[:1+random.IntN(len(ms))] {
				m.hook(func(string) { time.Sleep(below(random, time.Second)) })
			}
			id := room.ID(fmt.Sprint("room", round))
			made, errs := storm(ms, 20, id, func() time.Duration { return below(random, 3*time.Second) })
			if made > 1 {
				t.Errorf("%s was created %d times", id, made)
			}
			for _, err := range errs {
				if !errors.Is(err, room.ErrExists) && !errors.Is(err, room.ErrUnreachable) {
					t.Errorf("%s: %v", id, err)
				}
			}
		})
	}
}

func TestStalledPairCreatesAnIDOnce(t *testing.T) {
	for i := range 20 {
		synctest.Test(t, func(t *testing.T) {
			ms, id := meshOf(t, 2), room.ID(fmt.Sprint("same", i))
			resumes := time.Now().Add(time.Duration(1+i) * 300 * time.Millisecond)
			var requests sync.WaitGroup
			for _, m := range ms {
				m.hook(func(string) { time.Sleep(time.Until(resumes)) })
			}
			for _, m := range ms {
				requests.Go(func() {
					for errors.Is(errorOf(m.router.Create(t.Context(), room.Config{RoomID: id})), room.ErrUnreachable) {
						time.Sleep(time.Second)
					}
				})
			}
			requests.Wait()
			time.Sleep(time.Minute)
			if n := copies(ms, id); n != 1 {
				t.Errorf("%d rooms have the id %s", n, id)
			}
		})
	}
}

func TestExcludedMembersKeepTheirIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := meshOf(t, 2)
		_, _ = ms[1].local.Create(t.Context(), room.Config{RoomID: "mine"})
		ms[0].members.Missed(ms[1].name, time.Now())
		_, err := ms[0].router.Create(t.Context(), room.Config{RoomID: "mine"})
		if !errors.Is(err, room.ErrExists) {
			t.Errorf("got %v, want ErrExists", err)
		}
	})
}

func TestFrozenMemberBlocksOnlyItsOwnIDs(t *testing.T) {
	for size := 2; size <= 4; size++ {
		synctest.Test(t, func(t *testing.T) {
			ms := meshOf(t, size)
			entry, frozen := ms[0].router, ms[1]
			ms[0].others.Made(frozen.name, "old", "", time.Now(), time.Now())
			frozen.freeze()
			defer frozen.unfreeze()
			for i := range 20 {
				id, want := room.ID(fmt.Sprint("new", i)), error(nil)
				if i%3 == 2 {
					id, want = "old", room.ErrUnreachable
				}
				if size == 2 && roomid.ArbiterOf(id, ms[0].name, []string{frozen.name}) == frozen.name { // it may be creating the room
					want = room.ErrUnreachable
				}
				expectError(t, "a generated id", errorOf(entry.Create(t.Context(), room.Config{})), nil)
				began := time.Now()
				_, err := entry.Create(t.Context(), room.Config{RoomID: id})
				if !errors.Is(err, want) || time.Since(began) > creation.TotalLimit {
					t.Errorf("%d nodes, %s: got %v after %s, want %v", size, id, err, time.Since(began), want)
				}
				time.Sleep(4 * time.Second)
			}
		})
	}
}
