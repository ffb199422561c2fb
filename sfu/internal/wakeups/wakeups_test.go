package wakeups

import (
	"testing"
	"testing/synctest"
	"time"
)

// The figures are those of docs/reference/limits.md.
func TestDelaysOfABusyRoom(t *testing.T) {
	ofPublisher := func(b *Notices, size int) time.Time { return b.OfChange(true, size) }
	ofListener := func(b *Notices, size int) time.Time { return b.OfChange(false, size) }
	for _, test := range []struct {
		name    string
		due     func(*Notices, int) time.Time
		size    int
		longest time.Duration
	}{
		{"publisher", ofPublisher, 30, 300 * time.Millisecond},
		{"publisher", ofPublisher, 3000, 500 * time.Millisecond},
		{"listener", ofListener, 30, 500 * time.Millisecond},
		{"listener", ofListener, 3000, 2 * time.Second},
		{"join", (*Notices).OfJoin, 3000, 2 * time.Second},
		{"message", (*Notices).OfMessage, 300, 150 * time.Millisecond},
		{"message", (*Notices).OfMessage, 3000, 500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b Notices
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
		var b Notices
		for range 1000 {
			b.OfJoin(300)
			time.Sleep(10 * time.Millisecond)
		}
		if due := b.OfChange(true, 300); !due.IsZero() {
			t.Errorf("a mute waits %v", time.Until(due))
		}
	})
}

func TestLossyPacketsShortenTheBatches(t *testing.T) {
	for age, want := range map[time.Duration]time.Duration{0: 50 * time.Millisecond, lossyMemory: 100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			var b Packets
			var longest time.Duration
			for range 1000 {
				for range 300 {
					longest = max(longest, time.Until(b.Next(time.Now().Add(-age))))
				}
				time.Sleep(time.Millisecond)
			}
			if longest > want || longest < want-2*time.Millisecond {
				t.Errorf("%v after a lossy packet: up to %v, want %v", age, longest, want)
			}
		})
	}
}
