package bwe

import (
	"slices"
	"testing"
	"time"
)

func TestLimitWithoutProbesExpires(t *testing.T) {
	e, now := New(300_000), int64(time.Hour)
	congest := func() time.Duration {
		from := now
		e.cut(overloadCut, 500_000, now)
		for e.State().Limited {
			now += 100 * millisecond
			e.SkipProbes(now)
		}
		return time.Duration(now - from)
	}
	var waits []time.Duration
	for range 6 {
		waits = append(waits, congest()/time.Second)
		now += 500 * millisecond
	}
	if want := []time.Duration{2, 4, 8, 16, 30, 30}; !slices.Equal(waits, want) {
		t.Errorf("a link that stays narrow waits %d s, want %d", waits, want)
	}
	now += int64(time.Minute)
	if wait := congest(); wait != 2*time.Second {
		t.Errorf("a link that had recovered waits %v", wait)
	}
}
