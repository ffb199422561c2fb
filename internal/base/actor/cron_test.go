package actor

import (
	"testing"
	"time"
)

func TestStartAvoidsTheEndOfAMinute(t *testing.T) {
	minute := time.Date(2027, 1, 4, 2, 10, 0, 0, time.UTC)
	for before, want := range map[time.Duration]time.Duration{
		0: 0, time.Nanosecond: time.Nanosecond, 19 * time.Millisecond: 19 * time.Millisecond, cronMargin: cronMargin,
		cronMargin + time.Millisecond: 0, 59 * time.Second: 0,
	} {
		if got := cronDelay(minute.Add(-before)); got != want {
			t.Errorf("%s before a full minute, a start waits %s, want %s", before, got, want)
		}
	}
}
