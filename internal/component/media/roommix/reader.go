package roommix

import (
	"errors"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

const (
	// lookahead is how long before its place a packet is decoded. A gap is concealed when the packet
	// after it is decoded, so this must be longer than maxConcealed.
	lookahead = int64(300 * time.Millisecond)
	// maxWaiting bounds the packets of a publisher that sends faster than real time.
	maxWaiting = 4096
	// dtxSize is the largest Opus packet that stands for discontinuous transmission.
	dtxSize = 2
)

// reader keeps the packets of a track until they are due, and gives them to a voice.
type reader struct {
	voice
	input   *component.Input
	log     *slog.Logger
	waiting []component.Frame
	newest  int64 // the time of the newest packet; 0: none has arrived
	live    bool  // see Output
	inDTX   bool  // by the newest packet
	err     error // of the input
}

func newReader(s *component.Seat, t *sfu.Track, o Output, v voice) *reader {
	input := s.OpenWaiting(t, o.clock, o.repair)
	if o.grace > 0 {
		input.Absorb(o.wait + o.grace - Paced)
	}
	return &reader{voice: v, input: input, log: s.Log(), live: o.live}
}

func (r *reader) track() *sfu.Track { return r.input.Track() }

func (r *reader) close() { r.input.Close() }

func (r *reader) receive() {
	var frames []component.Frame
	frames, r.err = r.input.Poll()
	r.waiting = append(r.waiting, frames...)
	if len(frames) > 0 {
		last := frames[len(frames)-1]
		r.newest, r.inDTX = last.At, len(last.Data) <= dtxSize
	}
}

// lacks cannot tell a stalled connection from a publisher that pauses without muting its track.
func (r *reader) lacks(until int64) bool {
	return r.newest != 0 && r.newest < until && (!r.live || !r.inDTX) && r.err == nil && r.track().MutedBy() == ""
}

func (r *reader) mix(until int64) error {
	for r.input.SkipMissing(until) {
		r.receive()
	}
	done := 0
	for ; done < len(r.waiting) && (r.waiting[done].At < until+lookahead || len(r.waiting)-done > maxWaiting); done++ {
		switch failure := r.add(r.waiting[done].At, r.waiting[done].Data); {
		case errors.Is(failure, errLate):
			r.input.CountLate()
		case failure != nil:
			r.log.Debug("audio cannot be decoded", "track_id", r.track().ID(), "reason", failure)
		}
	}
	r.waiting = slices.Delete(r.waiting, 0, done)
	if errors.Is(r.err, io.EOF) && len(r.waiting) > 0 {
		return nil
	}
	return r.err
}
