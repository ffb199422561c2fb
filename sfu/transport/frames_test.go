package transport

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
)

// TestFrames: part of a frame waits for the rest, but not for long; sound never does.
func TestFrames(t *testing.T) {
	var pool rtp.Pool
	var f frames
	c := &Session{opener: &srtp.Opener{}, wake: make(chan struct{}, 1), tally: &tally.Shard{}}
	c.SetVideo([]uint8{96, 34})
	arrive := func(payloadType byte, marker bool, now int64) {
		p := pool.Get()
		copy(p.Buffer(), []byte{0x80, payloadType})
		if marker {
			p.Buffer()[1] |= 0x80
		}
		p.SetSize(100)
		p.Arrival = now
		c.enqueue(p, nil, &f)
	}
	called := func() bool { // and take the queue, as the media goroutine does
		f.ready.wake()
		select {
		case <-c.wake:
			c.mu.Lock()
			defer c.mu.Unlock()
			c.queue, c.called = nil, false
			return true
		default:
			return false
		}
	}
	wait := int64(frameWait)
	for name, step := range map[string]func() (waits, goes bool){
		"sound":         func() (bool, bool) { arrive(111, false, 1); return f.settle(2), called() },
		"a whole frame": func() (bool, bool) { arrive(96, true, 1); return f.settle(2), called() },
		"RTCP":          func() (bool, bool) { arrive(200-128, true, 1); return f.settle(2), called() },
		"part of one": func() (bool, bool) {
			arrive(34, false, 1)
			waits := f.settle(wait)
			f.settle(wait + 1)
			f.ready.wake()
			<-c.wake
			return waits, false
		},
		"the rest comes": func() (bool, bool) {
			arrive(96, false, 1)
			arrive(96, false, 2)
			arrive(96, true, 3)
			return f.settle(4), called()
		},
		"nothing follows": func() (bool, bool) { arrive(96, false, 1); return f.settle(1 + wait), called() },
		"sound follows":   func() (bool, bool) { arrive(96, false, 1); arrive(111, false, 2); return f.settle(3), called() },
	} {
		waits, goes := step()
		if want := name == "part of one"; waits != want || goes == want {
			t.Errorf("%s: waits %v, goes on %v", name, waits, goes)
		}
		c.queue, c.called = nil, false
		if f.settle(1<<40) || c.waits {
			t.Errorf("%s: something waits for ever", name)
		}
	}
}

// TestTicksFallTogether: the ticks of all sessions fall on the same moments, and those of
// sessions with little to do are spread over them.
func TestTicksFallTogether(t *testing.T) {
	seen := map[int64]bool{}
	for i := range int64(idleTicks) {
		c := &Session{turn: i * int64(tickPeriod)}
		for _, now := range []int64{1, 49_999_999, 50_000_000, 1_234_567_890} {
			for _, period := range []time.Duration{10 * time.Millisecond, tickPeriod, idlePeriod} {
				next := c.nextTick(now, period)
				if next <= now || next > now+int64(period) || next%int64(min(period, tickPeriod)) != 0 {
					t.Errorf("session %d at %d, period %v: %d", i, now, period, next)
				}
			}
		}
		seen[c.nextTick(1, idlePeriod)] = true
	}
	if len(seen) != idleTicks {
		t.Errorf("sessions that tick rarely share %d moments", len(seen))
	}
}

// TestPace: who sends media is served as usual, whatever is asked for otherwise.
func TestPace(t *testing.T) {
	s := listen(t, Options{})
	c := &Session{socket: s, media: -idleAfter}
	c.heard.Store(s.Now())
	c.SetPeriod(idlePeriod)
	if p := c.currentPeriod(s.Now(), true); p != idlePeriod {
		t.Errorf("a client that only receives: %v", p)
	}
	c.media = s.Now()
	if p := c.currentPeriod(s.Now(), true); p != tickPeriod {
		t.Errorf("one that sends: %v", p)
	}
	c.SetPeriod(10 * time.Millisecond)
	if p := c.currentPeriod(s.Now(), true); p != 10*time.Millisecond {
		t.Errorf("one that is probed: %v", p)
	}
	if p := c.currentPeriod(s.Now(), false); p != idlePeriod {
		t.Errorf("one without keys: %v", p)
	}
}

func TestTickSoonEndsALongPeriod(t *testing.T) {
	h := ticking{ticks: new(atomic.Int32)}
	c := &Session{socket: listen(t, Options{}), handler: h}
	c.SetPeriod(time.Hour)
	c.SetSendingPeriod(time.Hour)
	for i, want := range []int32{1, 1, 2, 2} {
		if i == 2 {
			c.TickSoon()
		}
		now := c.Now() + int64(i)*int64(time.Second)
		c.heard.Store(now)
		c.media = now
		if c.tickIfDue(now, true); h.ticks.Load() != want {
			t.Fatalf("step %d: %d ticks, want %d", i, h.ticks.Load(), want)
		}
	}
}
