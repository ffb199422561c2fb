package roommix

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

const (
	// lookahead is how long before its place a packet is decoded. A gap is concealed when the packet
	// after it is decoded, so this must be longer than sound.MaxConcealed.
	lookahead = int64(300 * time.Millisecond)
	// staleAge is the delay from which the timeline follows a longer path within a quarter of a second.
	staleAge = int64(time.Second)
	// startWait is how long the first packet of a track is expected.
	startWait = int64(3 * time.Second)
	// maxWaiting bounds the packets of a publisher that sends faster than real time.
	maxWaiting = 4096
	// dtxSize is the largest Opus packet that stands for discontinuous transmission.
	dtxSize = 2
	// audibleLoss is the number of packets, about a second, whose loss the component reports.
	audibleLoss = 50
)

// reader keeps the packets of a track until they are due, and gives them to a voice.
type reader struct {
	voice
	input    *component.Input
	seat     *component.Seat
	problems *component.Problems
	part     string // of problems
	damaged  int    // packets in a row that could not be decoded
	late     int    // packets that were dropped
	waiting  []component.Frame
	opened   int64
	newest   int64 // the time of the newest packet; 0: none has arrived
	live     bool  // see Output
	inDTX    bool  // by the newest packet
	err      error // of the input
	onPlaced func(t *sfu.Track, timestamp uint32, at int64)
}

func newReader(s *component.Seat, t *sfu.Track, o Output, v voice) *reader {
	input := s.OpenWaiting(t, o.clock, o.repair)
	if o.grace > 0 {
		input.Absorb(o.wait + o.grace - Paced)
	}

	v.since = position(v.mixer)
	return &reader{
		voice: v, input: input, seat: s, opened: s.Now(), live: o.live, onPlaced: o.OnPlaced,
		part: "audio " + component.TrackKey(t), problems: component.NewProblems(s),
	}
}

func (r *reader) track() *sfu.Track { return r.input.Track() }

func (r *reader) close() {
	r.input.Close()
	r.problems.Clear()
}

func (r *reader) stop() { r.input.Stop() }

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
// The first packets of a track may have waited for its connection.
func (r *reader) lacks(until int64) bool {
	isStarting := r.newest == 0 && r.seat.Now() < r.opened+startWait
	isBehind := r.newest != 0 && r.newest < until && (!r.live || !r.inDTX)
	mayArrive := r.err == nil && r.track().MutedBy() == ""
	return r.input.Holds() || (mayArrive && (isStarting || isBehind))
}

func (r *reader) mix(until int64) error {
	for r.input.StopWaiting(until) {
		r.receive()
	}
	done := 0
	for ; done < len(r.waiting) && (r.waiting[done].At < until+lookahead || len(r.waiting)-done > maxWaiting); done++ {
		r.note(r.addUnlessStale(r.waiting[done]))
	}
	r.waiting = slices.Delete(r.waiting, 0, done)
	if done > 0 && r.onPlaced != nil {
		r.onPlaced(r.track(), r.expected, r.placed.End)
	}
	if errors.Is(r.err, io.EOF) && len(r.waiting) > 0 {
		return nil
	}
	return r.err
}

// addUnlessStale drops what a stall has held up, in the network or in the socket of a paused node. The voice would
// play it now, as it does with audio that is a little late.
func (r *reader) addUnlessStale(f component.Frame) error {
	if f.At < position(r.mixer) && r.seat.Now()-f.At > staleAge {
		return errLate
	}
	return r.addFrame(f)
}

// note takes the result of voice.add.
func (r *reader) note(failure error) {
	switch t := r.track(); {
	case errors.Is(failure, errLate):
		r.input.CountLate()
		r.late++
		if r.late == audibleLoss {
			r.seat.NoteLoss("late "+r.part, fmt.Errorf("some audio of %s is left out: it arrived too late", t.Owner()))
		}
	case failure != nil:
		r.seat.Log().Debug("audio cannot be decoded", "track_id", t.ID(), "reason", failure)
		r.damaged++
		if r.damaged >= audibleLoss {
			r.problems.Report(r.part, fmt.Errorf("audio of %s is left out: it cannot be decoded: %w", t.Owner(), failure))
		}
	default:
		r.damaged = 0
		r.problems.Report(r.part, nil)
	}
}
