package span

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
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

// sendingMover has packets for node b until a time.
type sendingMover struct {
	Relay
	until time.Time
}

func (m sendingMover) NodesLackingPackets() []string {
	if time.Now().Before(m.until) {
		return []string{"b"}
	}
	return nil
}

func TestStopWaitsForThePacketsOfAPausedNode(t *testing.T) {
	for name, c := range map[string]struct {
		pause, left, want time.Duration
		killed            bool
	}{
		"a pause":              {5 * time.Second, copyLimit, 5 * time.Second, false},
		"a silence":            {time.Hour, copyLimit, sessionWait, false},
		"after slow transfers": {time.Hour, 0, handOverLimit, false},
		"a crash":              {time.Hour, copyLimit, membership.SuspectAfter, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := wire(Options{Members: membership.NewRegistry(0)}), time.Now()
			s.opts.Members.Update(func(t *membership.Table, now time.Time) {
				t.Connect("b", 1, now)
				t.Hear("b", 1, true, now)
				if c.killed {
					t.Disconnect("b", now)
				}
			})
			s.opts.Relay = sendingMover{Relay: s.opts.Relay, until: began.Add(c.pause)}
			ctx, cancel := context.WithTimeout(t.Context(), c.left)
			defer cancel()
			s.awaitPackets(ctx, began.Add(handOverLimit))
			if took := time.Since(began); took < c.want || took > c.want+busyTick {
				t.Errorf("%s: it waits for %v, want %v", name, took, c.want)
			}
		})
	}
}
