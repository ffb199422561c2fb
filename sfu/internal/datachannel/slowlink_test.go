package datachannel

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const narrow = 25_000 // bytes per second

// ages has the age at arrival of stamped messages, by kind.
type ages struct {
	mu     sync.Mutex
	byKind map[byte][]time.Duration
}

func stamped(kind byte, size int) []byte {
	return append(append(words(uint32(time.Now().UnixMilli())), kind), make([]byte, size-5)...)
}

// connectStamped returns when both channels are open.
func (w *world) connectStamped() (*Channels, *ages) {
	a := &ages{byKind: map[byte][]time.Duration{}}
	w.arrived = func(m []byte) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.byKind[m[4]] = append(a.byKind[m[4]], time.Duration(uint32(time.Now().UnixMilli())-u32(m))*time.Millisecond)
	}
	c := w.connect()
	w.dial(0, "reliable")
	w.dial(2, "lossy")
	time.Sleep(time.Second)
	return c, a
}

func (a *ages) check(t *testing.T, kind byte, count int, median, most time.Duration) {
	t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	list := slices.Sorted(slices.Values(a.byKind[kind]))
	if len(list) < count {
		t.Errorf("%d messages of kind %c, want %d", len(list), kind, count)
		return
	}
	if t.Logf("%c: %d messages, median %v, at most %v", kind, len(list), list[len(list)/2], list[len(list)-1]); list[len(list)/2] > median || list[len(list)-1] > most {
		t.Errorf("want a median of %v, and at most %v", median, most)
	}
}

func TestSurplusOfLossyMessagesIsDropped(t *testing.T) {
	for _, age := range []time.Duration{0, 125 * time.Millisecond} { // from another node
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 0, narrow)
			w.down.limit = 200 * time.Millisecond
			c, got := w.connectStamped()
			for n := range 3000 {
				check(t, c.Send(Message{Label: "lossy", Payload: stamped('l', 1000), Sent: time.Now().Add(-age)}))
				if n%25 == 0 {
					check(t, c.Send(reliably("reliable", stamped('r', 50))))
				}
				time.Sleep(20 * time.Millisecond)
			}
			time.Sleep(2 * time.Second)
			got.check(t, 'l', 1100, 400*time.Millisecond-age, 500*time.Millisecond-age)
			got.check(t, 'r', 120, 300*time.Millisecond, 700*time.Millisecond) // with one retransmission
			if lost := 3000 - len(got.byKind['l']) - int(w.dropped.Load()); lost < 0 || lost > 30 {
				t.Errorf("%d drops were not counted", lost)
			}
		})
	}
}

func TestLossyMessagesDoNotOutlastAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, fast)
		c, got := w.connectStamped()
		for n := range 500 {
			w.down.mu.Lock()
			w.down.loss = float64(n / 100 % 2)
			w.down.mu.Unlock()
			check(t, c.Send(Message{Label: "lossy", Payload: stamped('l', 3000)}))
			time.Sleep(20 * time.Millisecond)
		}
		got.check(t, 'l', 200, 50*time.Millisecond, 500*time.Millisecond)
	})
}

func TestSourcesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, 125_000)
		c, got := w.connectStamped()
		for _, file := range "abcd" {
			for range 100 {
				check(t, c.Send(Message{Label: "reliable", Source: string(file), Payload: stamped(byte(file), 15_000), Reliable: true}))
			}
		}
		for range 60 {
			check(t, c.Send(Message{Label: "reliable", Source: "chat", Payload: stamped('r', 100), Reliable: true}))
			check(t, c.Send(Message{Label: "lossy", Source: "a", Payload: stamped('l', 100)}))
			time.Sleep(330 * time.Millisecond)
		}
		got.check(t, 'r', 60, 250*time.Millisecond, 350*time.Millisecond)
		got.check(t, 'l', 60, 250*time.Millisecond, 350*time.Millisecond)
		waiting, taken := c.Backlog()
		for _, file := range "abcd" {
			got.check(t, byte(file), 37, time.Minute, time.Minute)
			taken += int64(waiting[string(file)])
		}
		if want := int64(400*(15_000+entryCost) + 60*(100+entryCost)); taken < want || taken > want+60*(100+entryCost) {
			t.Errorf("the backlog and the taken bytes add up to %d", taken)
		}
	})
}

func TestCloseKeepsWhatWasAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, gate := newWorld(t, 1, 0, fast), make(chan struct{})
		w.gate.Store(&gate)
		c, ch := w.connect(), w.dial(0, "reliable")
		for n := range 16 {
			w.write(ch, numbered(n))
		}
		until(t, "the node acknowledges all", func() bool { return ch.BufferedAmount() == 0 })
		c.Close()
		close(gate)
		w.expect(16, 0)
	})
}
