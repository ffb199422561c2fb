package transport

import (
	"testing"
	"time"
)

func TestOnlyLastingOverflowsCount(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		every, lasting time.Duration
		want           bool
	}{
		"the reads after one stall": {ms, 90 * ms, false},
		"a burst at each keyframe":  {time.Second, time.Minute, false},
		"an overload":               {20 * ms, 500 * ms, true},
		"a CPU quota":               {100 * ms, 500 * ms, true},
	} {
		var s Socket
		got, now := false, int64(time.Hour)
		for end := now + int64(c.lasting); now < end; now += int64(c.every) {
			s.overflows.note(now)
			got = got || s.Overflowing(now)
		}
		if got != c.want || s.Overflowing(now+overflowPeriod) {
			t.Errorf("%s: overflowing %v, and afterwards %v", name, got, s.Overflowing(now+overflowPeriod))
		}
		// When the video of an overloaded node resumes, its first overflow must count.
		now += int64(600 * ms)
		if s.overflows.note(now); c.want && !s.Overflowing(now) {
			t.Errorf("%s: the next overflow does not count", name)
		}
	}
}
