package span

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestStopContinuesWhileMovesSucceed(t *testing.T) {
	const limit, peers = 25 * time.Second, 10
	for _, c := range []struct {
		moves      int
		each, want time.Duration
	}{
		{peers, 2 * time.Second, 20 * time.Second},
		{3, 2 * time.Second, 6*time.Second + moveStall},
		{peers, 4 * time.Second, limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := wire(Options{}), time.Now()
			for i := range c.moves {
				time.AfterFunc(time.Duration(i+1)*c.each, func() {
					s.mu.Lock()
					defer s.mu.Unlock()
					s.wakeWaiters()
					s.moves.Moved++
				})
			}
			s.moves.awaitWhileMoving(t.Context(), limit, func() bool { return s.moves.Moved == peers })
			if took := time.Since(began); took != c.want {
				t.Errorf("%+v: waited %s", c, took)
			}
		})
	}
}

func TestStopWaitsForTheRetryOfAMove(t *testing.T) {
	for succeedsAt, want := range map[time.Duration]time.Duration{7 * time.Second: 7 * time.Second, time.Minute: 3 * moveStall} {
		synctest.Test(t, func(t *testing.T) {
			s, began := wire(Options{}), time.Now()
			for at, count := range map[time.Duration]*int{4 * time.Second: &s.moves.Failed, 9 * time.Second: &s.moves.Failed, succeedsAt: &s.moves.Moved} {
				time.AfterFunc(at, func() {
					s.mu.Lock()
					defer s.mu.Unlock()
					s.wakeWaiters()
					*count++
				})
			}
			s.moves.awaitWhileMoving(t.Context(), 25*time.Second, func() bool { return s.moves.Moved == 1 })
			if took := time.Since(began); took != want {
				t.Errorf("waited %s, want %s", took, want)
			}
		})
	}
}

func TestStopWaitsForARunningMoveUntilItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 25 * time.Second
		s, began := wire(Options{}), time.Now()
		s.moves.running = 1
		if s.moves.awaitWhileMoving(t.Context(), limit, func() bool { return false }) || time.Since(began) != limit {
			t.Errorf("waited %s", time.Since(began))
		}
	})
}

func TestSpeakersOfAllRoomsMoveFirst(t *testing.T) {
	peers := map[string]*connection{"listener": {}, "speaker": {}}
	parts := map[room.ID]*part{"a": {connections: peers}, "b": {connections: peers}}
	var got []string
	for _, peer := range new(moves).order(parts, func(string) []string { return []string{"speaker"} }, time.Now()) {
		got = append(got, peer)
	}
	if slices.Index(got, "listener") < 2 {
		t.Errorf("order %v", got)
	}
}
