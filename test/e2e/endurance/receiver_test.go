//go:build e2e

package endurance

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	fjordrtp "github.com/fjord-media/fjord/sfu/rtp"
)

const longestSilence = 5 * time.Second

// runningTime is a clock that stops while a busy machine stalls the test, and with it the publishers and receivers.
type runningTime struct{ atomic.Int64 }

func startRunningTime(t *testing.T) *runningTime {
	const step = 100 * time.Millisecond
	clock := &runningTime{}
	go func() {
		for t.Context().Err() == nil {
			time.Sleep(step)
			clock.Add(int64(step))
		}
	}()
	return clock
}

// receiver counts the packets that one participant gets.
type receiver struct {
	name   string
	tracks int // that it must get
	clock  *runningTime

	mu      sync.Mutex
	streams map[uint32]*stream
}

// stream is what has arrived of one SSRC.
type stream struct {
	unwrap          fjordrtp.Unwrapper
	packets         int
	lowest, highest uint64
	last            time.Time
	ran, silence    time.Duration // by the receiver's clock: at the last packet, and the longest gap
}

func (l *lab) newReceiver(name string, tracks int) *receiver {
	return &receiver{name: name, tracks: tracks, clock: l.clock, streams: map[uint32]*stream{}}
}

func (r *receiver) take(p *rtp.Packet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, ran := r.streams[p.SSRC], time.Duration(r.clock.Load())
	if s == nil {
		s = &stream{ran: ran}
		r.streams[p.SSRC] = s
	}
	number, _ := s.unwrap.Unwrap(p.SequenceNumber)
	s.packets++
	if s.packets == 1 {
		s.lowest = number
	}
	s.lowest, s.highest = min(s.lowest, number), max(s.highest, number)
	s.silence, s.ran, s.last = max(s.silence, ran-s.ran), ran, time.Now()
}

func (r *receiver) read(_ string, track *webrtc.TrackRemote) {
	for {
		p, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		r.take(p)
	}
}

// flowing returns an error unless each track has had packets after a time.
func (r *receiver) flowing(since time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	count := 0
	for _, s := range r.streams {
		if s.packets >= 5 && s.last.After(since) {
			count++
		}
	}
	if count != r.tracks {
		return fmt.Errorf("%s receives %d tracks, want %d", r.name, count, r.tracks)
	}
	return nil
}

// judge checks all packets so far. It allows two lost packets, and one in a thousand.
func (r *receiver) judge(t testing.TB) (packets, lost int, silence time.Duration) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for ssrc, s := range r.streams {
		span := int(s.highest-s.lowest) + 1
		if span-s.packets > 2+span/1000 || s.silence > longestSilence {
			t.Errorf("%s got %d of %d packets of SSRC %d, and none for %s", r.name, s.packets, span, ssrc, s.silence)
		}
		packets, lost, silence = packets+s.packets, lost+max(0, span-s.packets), max(silence, s.silence)
	}
	return packets, lost, silence
}
