package sfu

import (
	"testing"
	"testing/synctest"
	"time"
)

// The figures are those of docs/reference/limits.md.
func TestDelaysOfABusyRoom(t *testing.T) {
	ofPublisher := func(b *batches, size int) time.Time { return b.ofChange(true, size) }
	ofListener := func(b *batches, size int) time.Time { return b.ofChange(false, size) }
	for _, test := range []struct {
		name    string
		due     func(*batches, int) time.Time
		size    int
		longest time.Duration
	}{
		{"publisher", ofPublisher, 30, 300 * time.Millisecond},
		{"publisher", ofPublisher, 3000, 500 * time.Millisecond},
		{"listener", ofListener, 30, 500 * time.Millisecond},
		{"listener", ofListener, 3000, time.Second},
		{"join", (*batches).ofJoin, 3000, time.Second},
		{"message", (*batches).ofMessage, 300, 150 * time.Millisecond},
		{"message", (*batches).ofMessage, 3000, 500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b batches
			if first := test.due(&b, test.size); time.Until(first) > joinDelay || test.name != "join" && !first.IsZero() {
				t.Errorf("%s among %d: the first notice waits %v", test.name, test.size, time.Until(first))
			}
			var longest time.Duration
			for range 10_000 {
				time.Sleep(time.Millisecond)
				longest = max(longest, time.Until(test.due(&b, test.size)))
			}
			if longest > test.longest || longest < test.longest-2*time.Millisecond {
				t.Errorf("%s among %d: up to %v, want %v", test.name, test.size, longest, test.longest)
			}
		})
	}
}

func TestListenersDelayNoPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b batches
		for range 1000 {
			b.ofJoin(300)
			time.Sleep(10 * time.Millisecond)
		}
		if due := b.ofChange(true, 300); !due.IsZero() {
			t.Errorf("a mute waits %v", time.Until(due))
		}
	})
}
