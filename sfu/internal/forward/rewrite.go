package forward

import (
	"time"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// keptSegments is how many segments retransmissions can still reach into. While layers are
// dropped, there is up to one for each frame.
const keptSegments = 32

// rewriter gives the packets of a track's variants the numbers of one stream, without gaps where
// it changes between variants or between streams of one, or where it drops layers.
//
// Invariant: each outgoing number belongs to at most one incoming packet. SRTP nonces depend on it.
type rewriter struct {
	clockRate int
	renumber  bool      // picture IDs must not skip dropped frames, as in VP8
	target    svc.Layer // the layers to forward, from the next switch point on
	newest    segment   // its index is count-1
	earlier   []segment // a ring by index, which grows with the first segments
	count     int
	stream    int // index of the first segment since the last change

	seen    uint64 // highest incoming number of the current stream
	last    uint64 // highest number given, or reserved for a missing packet
	given   uint64 // highest number given
	lastRTP uint32 // newest timestamp given
	lastAt  int64  // when
	picture codec.Shift
	any     bool

	interrupted bool // by an outage, since the last change

	dropped    bool // since the last change
	droppedRTP uint32

	descriptors svc.Editor
}

// segment is a stretch of the outgoing stream that comes from one stream of one
// variant.
// Within it everything differs by constants, so that a retransmission finds
// the packet in the publisher's history without a table.
type segment struct {
	variant   int
	first     uint64 // first number of the variant
	out       uint64 // the number it got
	timestamp uint32 // what is added to timestamps
	shift     codec.Shift
	layer     svc.Layer
	edit      svc.Edit // Announce applies to the first packet

	// The packets before the one with this number and timestamp come from the cache; 0: none do.
	live    uint64
	liveRTP uint32
}

// rewritten are the numbers of an outgoing packet.
type rewritten struct {
	extended  uint64
	timestamp uint32
	shift     codec.Shift
	edit      svc.Edit
	layer     svc.Layer
	marker    bool
	// filler is set for a late packet of a dropped layer. Its number was reserved while it was
	// missing, so padding takes its place and the receiver stops asking for it.
	filler bool
	// playout is set when the packet is first sent; 0: its header has no playout delay.
	playout delayUnits
}

// cycle is the packet's SRTP rollover counter.
func (r rewritten) cycle() uint32 { return uint32(r.extended>>16) - 1 }

// begin picks the first number, far enough from 0 for what comes late, and
// below half of the range, where SRTP's rollover counter cannot be mistaken.
func (r *rewriter) begin(clockRate int) {
	r.clockRate, r.target = max(clockRate, 1), svc.All()
	r.last = 1<<16 + uint64(random.Uint32()&0x3fff) + 1024
}

// change begins a segment with a packet that was sampled elapsed nanoseconds after the last one.
func (r *rewriter) change(variant int, p *rtp.Packet, elapsed int64) {
	s := segment{variant: variant, first: p.Extended, out: r.last + 1, layer: r.target}
	if r.any {
		s.timestamp = r.lastRTP + r.ticks(elapsed) - p.Timestamp
		f := p.Frame
		s.shift = codec.Shift{
			Picture: r.picture.Picture + 1 - f.PictureID, TL0: r.picture.TL0 + 1 - f.TL0, KeyIndex: r.picture.KeyIndex + 1 - f.KeyIndex,
		}
	}
	if f := p.Frame; f.Descriptor > 0 {
		s.edit = r.descriptors.Begin(p.Extension(f.Descriptor))
		if last := r.descriptors.Position; last.Begun { // whatever other codecs the stream has had since
			s.shift.Picture = last.Frame + 1 - f.PictureID
		}
	}
	r.stream, r.seen, r.given, r.any, r.dropped = r.count, p.Extended-1, r.last, true, false
	r.interrupted = false
	r.push(s)
}

// ticks converts nanoseconds to a step of the timestamp, which is at least 1.
func (r *rewriter) ticks(elapsed int64) uint32 {
	return uint32(max(1, elapsed/int64(time.Microsecond)*int64(r.clockRate)/int64(time.Second/time.Microsecond)))
}

// fastForwardRate compresses the timestamps of cached frames, so that a player decodes them at once
// and does not stay behind by their duration.
const fastForwardRate = 64

// fastForward follows change, for a segment that begins long before the newest packet.
func (r *rewriter) fastForward(newest *rtp.Packet) {
	r.current().live, r.current().liveRTP = newest.Extended, newest.Timestamp
}

func (r *rewriter) push(s segment) *segment {
	if i := r.count - 1; i >= keptSegments {
		r.earlier[i%keptSegments] = r.newest
	} else if i >= 0 {
		r.earlier = append(r.earlier[:i], r.newest)
	}
	r.count++
	*r.current() = s
	return r.current()
}

func (r *rewriter) current() *segment { return &r.newest }

func (r *rewriter) segmentAt(index int) *segment {
	if index == r.count-1 {
		return &r.newest
	}
	return &r.earlier[index%keptSegments]
}

// renewed reports whether a packet of the current variant cannot continue the segment in force:
// it is of a newer stream, follows an outage, or is too far ahead.
func (r *rewriter) renewed(p *rtp.Packet) bool {
	return r.count > 0 && p.Extended > r.seen && (r.interrupted || r.current().number(p.Extended)-r.given > maxGap)
}

// packet gives a packet of the current variant its numbers. ok is false for
// one from before the change, and for one of a dropped layer.
func (r *rewriter) packet(p *rtp.Packet) (out rewritten, ok bool) {
	if r.count == 0 {
		return out, false
	}
	if p.Extended <= r.seen {
		if out, ok = r.late(p); ok && p.Frame.Descriptor > 0 && p.Frame.KeyFrame {
			r.descriptors.Follow(p.Extension(p.Frame.Descriptor), p.Extended, out.edit, out.layer)
		}
		return out, ok
	}
	s := r.current()
	if s.layer != r.target {
		if next := s.layer.Toward(r.target, p.Frame); next != s.layer {
			s = r.split(p.Extended)
			s.layer = next
		}
	}
	if p.Frame.Descriptor > 0 && s.layer.Includes(p.Frame) {
		s = r.followDescriptor(p)
	}
	if out = s.apply(p); out.filler {
		r.drop(p)
		return out, false
	}
	r.seen, r.last, r.given, r.lastRTP, r.lastAt = p.Extended, out.extended, out.extended, out.timestamp, p.Arrival
	if f := p.Frame; f.PictureAt > 0 || f.Descriptor > 0 {
		r.picture = codec.Shift{Picture: f.PictureID + s.shift.Picture, TL0: f.TL0 + s.shift.TL0, KeyIndex: f.KeyIndex + s.shift.KeyIndex}
	}
	return out, true
}

// followDescriptor returns the segment for a packet that is forwarded. A new one begins where the
// active decode targets change, so that a retransmission announces them too.
func (r *rewriter) followDescriptor(p *rtp.Packet) *segment {
	s, at := r.current(), &r.descriptors.Position
	at.Begun, at.Frame = true, p.Frame.PictureID+s.shift.Picture
	if !p.Frame.Start {
		return s
	}
	if edit := r.descriptors.Follow(p.Extension(p.Frame.Descriptor), p.Extended, s.edit, s.layer); edit != s.edit {
		s = r.split(p.Extended)
		s.edit = edit
		s.edit.Announce = true
	}
	return s
}

// split returns a segment that starts at an incoming number and continues the current one.
// Packets that are missing before it keep their numbers.
func (r *rewriter) split(first uint64) *segment {
	s := r.current()
	if s.first == first {
		return s
	}
	next := *s
	next.first, next.out, next.edit.Announce = first, s.number(first), false
	r.last = next.out - 1
	return r.push(next)
}

// drop leaves a packet out of the numbering. Packets that are missing between two dropped
// packets of one frame are left out too.
func (r *rewriter) drop(p *rtp.Packet) {
	s, sameFrame := r.current(), r.dropped && p.Timestamp == r.droppedRTP
	if !sameFrame || s.first != r.seen+1 {
		s = r.split(p.Extended)
	}
	if r.renumber && !sameFrame {
		s.shift.Picture--
	}
	s.first = p.Extended + 1
	r.seen, r.dropped, r.droppedRTP = p.Extended, true, p.Timestamp
}

// late finds the number that was reserved for a packet.
func (r *rewriter) late(p *rtp.Packet) (out rewritten, ok bool) {
	end := r.last + 1
	for i := r.count - 1; i >= max(r.stream, r.count-keptSegments); i-- {
		s := r.segmentAt(i)
		if p.Extended >= s.first {
			out = s.apply(p)
			return out, out.extended < end
		}
		end = s.out
	}
	return out, false
}

func (s *segment) number(extended uint64) uint64 { return s.out + (extended - s.first) }

func (s *segment) apply(p *rtp.Packet) rewritten {
	timestamp := p.Timestamp
	if p.Extended < s.live {
		timestamp = s.liveRTP - uint32(int32(s.liveRTP-timestamp)/fastForwardRate)
	}
	edit := s.edit
	edit.Announce = edit.Announce && p.Extended == s.first
	return rewritten{
		extended: s.number(p.Extended), timestamp: timestamp + s.timestamp, shift: s.shift, edit: edit, layer: s.layer,
		marker: p.Marker || s.layer.EndsFrame(p.Frame), filler: !s.layer.Includes(p.Frame),
	}
}

// extend finds the outgoing number that a sequence number of the receiver stands for.
func (r *rewriter) extend(sequence uint16) uint64 {
	return uint64(int64(r.last) + int64(int16(sequence-uint16(r.last))))
}

// origin finds the segment of a number that was given. ok is false for numbers
// too old, or never given.
func (r *rewriter) origin(sequence uint16) (s segment, extended uint64, ok bool) {
	out := r.extend(sequence)
	if out > r.last {
		return s, 0, false
	}
	for i := r.count - 1; i >= 0 && i >= r.count-keptSegments; i-- {
		s = *r.segmentAt(i)
		if out >= s.out {
			return s, s.first + (out - s.out), true
		}
	}
	return s, 0, false
}

// now is the segment in force and ok whether there is one.
func (r *rewriter) now() (s segment, ok bool) {
	if r.count == 0 {
		return s, false
	}
	return *r.current(), true
}
