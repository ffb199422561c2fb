package recordings

import (
	"testing"
	"time"
)

func TestStepOfTheClockIsDoubted(t *testing.T) {
	const year = 365 * 24 * time.Hour
	var c clockDoubt
	for i, step := range []struct{ elapsed, step, lag time.Duration }{
		{time.Hour, time.Second, 0},
		{time.Hour, -year, 0},
		{time.Hour, year, year},
		{23 * time.Hour, 0, year},
		{time.Minute, -year, 0}, // it is corrected in time
		{time.Hour, year, year},
		{24 * time.Hour, 0, 0},
		{time.Hour, 2 * time.Hour, 2 * time.Hour},
		{2 * time.Hour, 0, 0},
	} {
		c.advance(step.elapsed, step.step)
		if c.lag != step.lag {
			t.Errorf("row %d: the lag is %v, want %v", i, c.lag, step.lag)
		}
	}
}
