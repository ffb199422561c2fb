package subscription

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// phase is where a slot is in its life.
type phase uint8

const (
	// idle has no track, and may take one.
	idle phase = iota
	// released has no track. An answer must say inactive before it takes the next.
	released
	// unconfirmed is released in a description that the client may not have. Native libwebrtc reports no
	// track on an m-line that has not been inactive since the last one.
	unconfirmed
	// carrying has a track that the room has too.
	carrying
	// awaiting has a track that has ended, and keeps its SSRCs and its codec for a successor.
	awaiting
	// leaving has a track that has ended before the client had it in its map of mids. The client can
	// be notified only after the next answer.
	leaving
)

// slot is an m-line on which the client receives, or will once it has offered one. Slots are never
// removed, because clients cannot remove m-lines.
type slot struct {
	kind    forward.Kind
	phase   phase
	track   *forward.Track // nil while idle, released or unconfirmed
	target  forward.Target
	paused  bool // by the client
	counted bool // the client was asked to offer it
	spare   bool // without a track, and reserved for a speaker; see exchange.go

	mid       string // empty before the first answer
	msid      string
	ssrc, rtx uint32
	format    forward.Format
	mapped    bool // the client's map of mids names the track
	sending   bool // the newest answer says sendonly

	unsupported bool // the client was notified that it cannot decode the track
	declined    bool // the client's answer lacks the track's codec

	stream    forward.Stream       // nil: nothing is sent
	ended     forward.Stream       // the last stream with these SSRCs
	inherited *forward.Inheritance // the same, of another node

	// of a pool
	switched  bool  // the next stream has another source than the last
	emptiedAt int64 // 0: never
}

func (l *slot) owner() string {
	if l.track == nil {
		return ""
	}
	return l.track.Owner()
}

// stop ends the stream, and keeps its numbers for the next one with these SSRCs.
func (l *slot) stop() {
	if l.stream != nil {
		l.ended, l.stream = l.stream, nil
		l.ended.End()
	}
}

// await keeps the slot for a track that replaces its current one.
func (l *slot) await() {
	l.stop()
	l.phase = awaiting
}

// carry continues the slot's SSRCs with a track. This is how a track returns in every policy:
// table.start then gives the new stream the numbers of the last.
func (l *slot) carry(t *forward.Track) {
	l.stop()
	l.track, l.phase = t, carrying
}

// release takes the track off the slot. Its SSRCs must not be used again.
func (l *slot) release() {
	l.stop()
	l.track, l.mapped, l.target, l.ended, l.inherited = nil, false, forward.Target{}, nil, nil
	l.phase = released
	if l.mid == "" {
		l.phase = idle
	}
}

// takeInheritance supersedes the slot's previous stream. It is nil if the SSRCs are unused.
func (l *slot) takeInheritance(now int64) *forward.Inheritance {
	old := l.inherited
	l.inherited = nil
	if l.ended != nil {
		old = new(l.ended.Supersede(now))
	}
	return old
}

// longestPlayout is above the largest jitterBufferTarget of browsers.
const longestPlayout = int64(5 * time.Second)

// lastFrame is Occupant.After for a slot whose stream has stopped.
func (l *slot) lastFrame(now int64) *uint32 {
	if l.kind != forward.Video {
		return nil
	}
	old := l.inherited
	if l.ended != nil {
		old = new(l.ended.Supersede(now))
	}
	if old == nil || !old.Any || now-old.At+old.Age > longestPlayout {
		return nil
	}
	return new(old.LastRTP)
}

func codecOf(t *forward.Track) jsep.Codec {
	c := t.Config()
	return jsep.Codec{Name: c.Codec, ClockRate: c.ClockRate, FMTP: c.FMTP}
}

// formatOf leaves the ids of header extensions to the caller.
func formatOf(c jsep.Codec) forward.Format {
	return forward.Format{
		Name: c.Name, PayloadType: c.PayloadType, RTX: c.RTX, RED: c.RED, ClockRate: c.ClockRate, NACK: slices.Contains(c.Feedback, "nack"),
	}
}

// transportID is 0 for an id that needs a two-byte header, which the packet path does not write.
func transportID(line jsep.Line) uint8 {
	if id := line.Extensions[jsep.ExtTransport]; id <= 14 {
		return id
	}
	return 0
}
