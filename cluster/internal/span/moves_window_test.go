package span

import (
	"context"
	"errors"
	"testing"
)

// Moves share the CPU, so all moves of a round time out if it has more than the nodes can finish.
func TestBusyNodesMoveAllPeers(t *testing.T) {
	for capacity, limit := range map[int]int{32: 16, 16: 60, 8: 120} {
		var w moveWindow
		for left, round := 500, 1; left > 0; round++ {
			if round > limit {
				t.Fatalf("capacity %d: %d peers are left after %d rounds", capacity, left, limit)
			}
			running, err := min(w.size(), left), context.DeadlineExceeded
			if running <= capacity {
				left, err = left-running, nil
			}
			for range running {
				w.finished(err)
			}
		}
	}
}

func TestFailingClientsKeepTheWindowFull(t *testing.T) {
	var w moveWindow
	w.finished(errors.New("the client has not sent its offer in time"))
	if w.size() != maxConcurrentMoves {
		t.Errorf("%d moves at once", w.size())
	}
}
