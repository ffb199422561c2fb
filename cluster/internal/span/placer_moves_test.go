package span

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
)

func TestBackoffEndsWithItsTarget(t *testing.T) {
	const target = replica.Node("b")
	for name, test := range map[string]struct {
		beat     *beat
		failures int // 1: it backs off
	}{
		"healthy":  {&beat{Turn: "b"}, 1},
		"draining": {&beat{Turn: "b", Draining: true}, 0},
		"gone":     {nil, 0},
	} {
		s, now := wire(Options{}), time.Now()
		if test.beat != nil {
			s.members.heard[target], s.members.byName[target.Name()] = replica.Member{}, &member{beat: *test.beat}
		}
		c := &connection{failedTarget: target, moveFailures: 1, moveAfter: now.Add(moveRetry)}
		for range 2 {
			if waits := s.placer.backsOff(c, now); waits != (test.failures == 1) || c.moveFailures != test.failures {
				t.Errorf("%s: waits %v after %d failures", name, waits, c.moveFailures)
			}
		}
		if s.placer.backsOff(c, now.Add(moveRetry)) {
			t.Errorf("%s: the backoff does not end", name)
		}
	}
}
