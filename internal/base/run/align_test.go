package run

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCoarseWaitsEndTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 100 {
			for _, wait := range []time.Duration{-time.Second, 0, time.Millisecond, CoarseStep, 1234 * time.Millisecond} {
				got := Coarse(wait)
				if end := time.Now().Add(got); got <= max(wait-CoarseStep, 0) || got > max(wait, CoarseStep) || !end.Equal(end.Truncate(CoarseStep)) {
					t.Fatalf("at %v, %v becomes %v", time.Now(), wait, got)
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}
