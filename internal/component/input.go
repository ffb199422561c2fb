package component

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	// repairWait is how long a lost packet is waited for: two retransmissions at an RTT of 400 ms.
	repairWait = time.Second
	// LiveAudioWait replaces it for audio that is mixed in real time.
	LiveAudioWait = 80 * time.Millisecond
	// maxQueued is how many packets wait for a reader, and how many frames for their time.
	maxQueued = 4096
	// settleWait is how long frames wait for a packet that settles their time.
	settleWait = time.Second
	// maxStartDelay is how late an output may begin without saying so. A track keeps its packets for that long.
	maxStartDelay = time.Second
	// dropLogPeriod is the least time between two log lines about the drops of one input.
	dropLogPeriod = time.Minute
)

// Frame is a video frame or an Opus packet. Its reader owns it.
type Frame struct {
	At        int64  // on the room's clock, that of Seat.Now
	Timestamp uint32 // of RTP
	Key       bool
	Hidden    bool     // it is only for the decoder, see Input.UseCache
	RID       string   // of its simulcast layer
	NALs      [][]byte // of H.264 and H.265; none is empty
	Data      []byte   // of other codecs
}

// Size is the number of its bytes.
func (f Frame) Size() int {
	n := len(f.Data)
	for _, nal := range f.NALs {
		n += len(nal)
	}
	return n
}

// Input reads the frames of a track: by default of its best layer, in order, and with a keyframe
// first and after each loss that was not repaired. One goroutine uses it.
type Input struct {
	seat   *Seat
	key    clockKey
	tap    *sfu.Tap
	clock  *timeline.Track
	frames depacketizer

	stream    Stream
	timestamp uint32 // of the newest packet
	settled   bool   // its time is known
	waits     bool   // for that
	heldSince int64  // the arrival of the first of unsettled
	ready     []Frame
	unsettled []Frame // without At

	shownFrom int64 // 0: no frame is Hidden

	dropped int
	logged  time.Time
}

// Stream identifies packets whose timestamps belong together. Their SSRC does not, because a packet from
// another node has that of the relay link. No packet has the zero value.
type Stream struct {
	known bool
	rid   string
	epoch uint32
}

// StreamOf is for a packet that is not Late.
func StreamOf(m sfu.Media) Stream { return Stream{true, m.RID, rtp.Epoch(m.Packet.Extended)} }

type clockKey struct {
	owner string
	mode  timeline.Mode
}

// sharedClock is the clock that the inputs of one source have in common.
type sharedClock struct {
	*timeline.Source
	inputs int
}

// Tap subscribes to the packets of a track. It begins with those that the track still keeps from
// the time that the component was requested, so the first packets of a new track are not lost.
// It continues through a move of the publisher, see Readers.
func (s *Seat) Tap(t *sfu.Track, mode timeline.Mode) *sfu.Tap {
	return s.tap(t, mode, usualRepair(t, mode))
}

func usualRepair(t *sfu.Track, mode timeline.Mode) time.Duration {
	if mode != timeline.Recorded && t.Kind() == sfu.Audio {
		return LiveAudioWait
	}
	return repairWait
}

func (s *Seat) tap(t *sfu.Track, mode timeline.Mode, repair time.Duration) *sfu.Tap {
	joined, began := noteTap(s)
	options := sfu.TapOptions{Packets: maxQueued, Reorder: repair, Since: joined, Continue: true}
	late, joinedLate := s.options.delay(t, began.tapped), s.options.delay(t, began.joined)
	if late > maxStartDelay {
		s.NoteLoss("beginning", fmt.Errorf("the output began %.1f s late, so it lacks its beginning", late.Seconds()))
	}
	if mode == timeline.Recorded { // a file makes up for a short delay
		options.Since = max(1, options.Since-int64(min(joinedLate, maxStartDelay)))
	}
	if mode != timeline.Recorded || s.options.awaitsSubscriptions() { // older packets are too late, or from before the request
		options.Since = max(options.Since, s.Now()-int64(time.Second))
	}
	return t.Tap(options)
}

// beginning is when a component has joined its room, and when it has first tapped a track.
type beginning struct{ joined, tapped time.Time }

// noteTap returns the time of the join, by Seat.Now, and the beginning.
func noteTap(s *Seat) (int64, beginning) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.tapped.IsZero() {
		s.began.tapped = time.Now()
	}
	return s.joined, s.began
}

// awaitsSubscriptions reports whether a track is asked for by a later request than the component.
func (o SeatOptions) awaitsSubscriptions() bool { return o.Manual && o.Selection == nil }

// delay is how long a time is after both the component's request and a track's beginning.
func (o SeatOptions) delay(t *sfu.Track, at time.Time) time.Duration {
	if o.Requested.IsZero() || o.awaitsSubscriptions() {
		return 0
	}
	return max(0, min(at.Sub(o.Requested), at.Sub(t.Created())))
}

var errOverflow = errors.New("media is missing, because the disk or the node was too slow")

// OverflowOf returns a NoteLoss for media that were dropped because they could not wait any longer.
func OverflowOf(s *Seat) func() { return func() { s.NoteLoss("overflow", errOverflow) } }

// NoteOverflow is NoteLoss if a tap has dropped packets that its reader has not taken in time.
func NoteOverflow(s *Seat, tap *sfu.Tap) {
	if tap.Overflowed() {
		OverflowOf(s)()
	}
}

// Open subscribes to the frames of a track. Inputs with the same mode are in sync.
func (s *Seat) Open(t *sfu.Track, mode timeline.Mode) *Input {
	return s.OpenWaiting(t, mode, usualRepair(t, mode))
}

// OpenWaiting is Open for an output that chooses how long it waits for a missing packet.
func (s *Seat) OpenWaiting(t *sfu.Track, mode timeline.Mode, repair time.Duration) *Input {
	in := &Input{seat: s, key: clockKey{t.Owner(), mode}, tap: s.tap(t, mode, repair), frames: newDepacketizer(t.Config().Codec)}
	in.waits = mode == timeline.Recorded
	s.mu.Lock()
	defer s.mu.Unlock()
	shared := s.clocks[in.key]
	if shared == nil {
		shared = &sharedClock{Source: timeline.NewSource(mode)}
		s.clocks[in.key] = shared
	}
	shared.inputs++
	in.clock = shared.NewTrack(t.Kind() == sfu.Audio, t.Config().ClockRate)
	return in
}

// Close ends the subscription. Call it once.
func (in *Input) Close() {
	in.tap.Close()
	in.clock.Close()
	s := in.seat
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clocks[in.key].inputs--; s.clocks[in.key].inputs == 0 {
		delete(s.clocks, in.key)
	}
}

// Track is where the frames come from.
func (in *Input) Track() *sfu.Track { return in.tap.Track() }

// Tap is where the packets come from. Only the Input reads it.
func (in *Input) Tap() *sfu.Tap { return in.tap }

// RequestKeyFrame asks the publisher for a keyframe, at most twice a second.
func (in *Input) RequestKeyFrame() { in.tap.RequestKeyFrame() }

// UseCache begins a video whose publisher sends no keyframe on request with its last keyframe, however
// old. The frames from before the call are Hidden. Call it before Read.
func (in *Input) UseCache() {
	if in.tap.UseCache() {
		in.shownFrom = in.seat.Now() - int64(timeline.Step)
	}
}

// Prefer is sfu.Tap.Prefer. Any goroutine may call it.
func (in *Input) Prefer(rid string) { in.tap.Prefer(rid) }

// Absorb is timeline.Track.Absorb.
func (in *Input) Absorb(jitter time.Duration) {
	in.clock.Absorb(jitter)
	in.waits = true
}

// Holds reports whether frames have arrived whose time is not known yet.
func (in *Input) Holds() bool { return len(in.unsettled) > 0 }

// Stop makes Read return what has arrived, without waiting for retransmissions, and then io.EOF.
// Any goroutine may call it.
func (in *Input) Stop() { in.tap.Ended() }

// CountLate records that the output has dropped a frame because it arrived too late.
func (in *Input) CountLate() {
	in.tap.CountDropped(1)
	if in.dropped++; time.Since(in.logged) >= dropLogPeriod {
		in.seat.Log().Warn("media dropped because it arrived too late", "origin", in.key.owner, "track_id", in.Track().ID(), "frames", in.dropped)
		in.dropped, in.logged = 0, time.Now()
	}
}

// Read waits for frames. It returns io.EOF when the track has ended, and the error of the context.
func (in *Input) Read(ctx context.Context) ([]Frame, error) {
	for len(in.ready) == 0 {
		media, err := in.readPackets(ctx)
		NoteOverflow(in.seat, in.tap)
		if err != nil && (len(in.unsettled) == 0 || ctx.Err() != nil && !errors.Is(err, io.EOF)) {
			return nil, err
		}
		if err != nil {
			in.settle()
		}
		for _, m := range media {
			in.add(m)
		}
	}
	frames := in.ready
	in.ready = nil
	return frames, nil
}

// Poll returns the frames of a live input that have arrived, without waiting. It returns io.EOF
// when the track has ended.
func (in *Input) Poll() ([]Frame, error) {
	media, err := in.tap.Poll()
	for _, m := range media {
		in.add(m)
	}
	if err != nil {
		in.settle()
	}

	frames := in.ready
	in.ready = nil
	return frames, err
}

// StopWaiting gives up on what keeps audio from before a time from its reader: a missing packet, or
// one that would settle its time. It reports whether Poll has more frames now.
func (in *Input) StopWaiting(before int64) bool {
	next, blocked := in.tap.Blocked()
	isOverdue := in.Holds() && in.heldSince < before

	// An unsettled clock may be seconds late, and the packets behind the gap correct it.
	switch {
	case blocked && (isOverdue || in.clock.Time(next)-int64(timeline.Step) < before):
		in.tap.Skip()
	case isOverdue:
		in.settle()
	default:
		return false
	}
	return true
}

func (in *Input) readPackets(ctx context.Context) ([]sfu.Media, error) {
	if len(in.unsettled) == 0 {
		return in.tap.Read(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	return in.tap.Read(ctx)
}

func (in *Input) add(m sfu.Media) {
	p := m.Packet
	if m.Late {
		in.clock.ObserveLate(timeline.Packet{Timestamp: p.Timestamp, Arrival: m.Arrival})
		in.tap.CountDropped(1)
		return
	}
	if m.Fresh {
		in.frames.reset()
	}
	of := StreamOf(m)
	if of != in.stream {
		in.settle()
		in.clock.Restart()
	}
	if of != in.stream || p.Timestamp != in.timestamp {
		in.stream, in.timestamp = of, p.Timestamp
		in.settled = in.clock.Observe(timeline.Packet{Timestamp: p.Timestamp, Arrival: m.Arrival, Sampled: m.Sampled, Reported: m.Reported})
	}
	emit := func(f Frame) {
		f.RID = m.RID
		if !in.Holds() {
			in.heldSince = m.Arrival
		}
		in.unsettled = append(in.unsettled, f)
	}
	if err := in.frames.push(p, emit); err != nil {
		in.seat.Log().Debug("video frame dropped", "track_id", in.Track().ID(), "reason", err)
		in.tap.CountDropped(1)
		in.tap.RequestKeyFrame()
	}
	if in.settled || !in.waits || len(in.unsettled) >= maxQueued {
		in.settle()
	}
}

func (in *Input) settle() {
	for _, f := range in.unsettled {
		f.At = in.clock.Time(f.Timestamp)
		f.Hidden = in.shownFrom != 0 && f.At < in.shownFrom
		in.ready = append(in.ready, f)
	}
	clear(in.unsettled)
	in.unsettled = in.unsettled[:0]
}
