package span

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestStopWaitsForAMoveThatFollowsAResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const moveEnds = 4 * time.Second
		s, c, began := wire(Options{}), &connection{}, time.Now()
		s.media.parts["r"], s.signaling.resumedAt = &part{connections: map[string]*connection{"ana": c}}, began
		time.AfterFunc(time.Second, func() { s.update(func() { c.target = "b" }) })
		time.AfterFunc(moveEnds, func() { s.update(func() { delete(s.media.parts, "r") }) })
		s.moves.AwaitMoves(t.Context(), time.Minute)
		if took := time.Since(began); took != moveEnds {
			t.Errorf("it returns after %v, want %v", took, moveEnds)
		}
	})
}

// sendingMover has unacknowledged packets until a time.
type sendingMover struct {
	mover
	until time.Time
}

func (m sendingMover) SendingPackets() bool { return time.Now().Before(m.until) }

func TestStopWaitsForThePacketsOfAPausedNode(t *testing.T) {
	for name, c := range map[string]struct{ pause, left, want time.Duration }{
		"a pause":              {5 * time.Second, copyLimit, 5 * time.Second},
		"a silence":            {time.Hour, copyLimit, sessionWait},
		"after slow transfers": {time.Hour, 0, handOverLimit},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := wire(Options{}), time.Now()
			s.mover, s.stopBy = sendingMover{until: began.Add(c.pause)}, began.Add(c.left)
			s.awaitPackets(began.Add(handOverLimit))
			if took := time.Since(began); took < c.want || took > c.want+busyTick {
				t.Errorf("%s: it waits for %v, want %v", name, took, c.want)
			}
		})
	}
}
