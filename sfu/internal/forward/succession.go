package forward

import (
	"time"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/svc"
)

// A subscription may continue the SSRCs of an ended one, of this node or another.
//
// Invariant: the old one numbers no packet after supersede, although a Forward, a NACK or the pacer
// may still reach it, and the new one protects no packet with a number that the old one has given.
// Otherwise both would use the same SRTP nonce.

// seamlessLimit is the longest interruption after which a stream continues from its next packet.
const seamlessLimit = int64(time.Second)

// repairMargin is how many earlier video packets a node fetches for such a stream. The client asks for
// those that were lost, or still in the old subscription's pacer.
const repairMargin = 32

// Inheritance is what an ended subscription leaves to the next.
type Inheritance struct {
	Sent
	// Lineage is that of the track that was sent. With 0, the next subscription starts from a keyframe.
	Lineage uint64
	// At is the time from which Sent.Age counts back.
	At int64
}

// Supersede implements Stream.
func (d *downTrack) Supersede(now int64) Inheritance {
	return Inheritance{Sent: d.supersede(now), Lineage: d.track.lineage, At: now}
}

// supersede stops a subscription for good.
func (d *downTrack) supersede(now int64) Sent {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.superseded = true
	r := &d.rewrite
	state := Sent{
		Any: r.any, Seen: r.seen, Last: r.last, Given: r.given, LastRTP: r.lastRTP, Age: now - r.lastAt, Picture: r.picture,
		Dropped: r.dropped, DroppedRTP: r.droppedRTP, Repair: d.repair.sequence, Packets: d.packets.Load(), Octets: d.octets.Load(),
		Lost: d.line.lost.Load(), Suspended: d.choice.notified, Unconfirmed: d.unconfirmed(), Variant: none, Descriptors: r.descriptors.Position,
		PlayoutDelay: d.playout.duration(),
	}
	if s, ok := r.now(); ok && d.choice.current == s.variant && !d.stalled && !r.interrupted && s.live <= r.seen {
		state.Variant, state.First, state.Out, state.Timestamp, state.Shift, state.Layer = s.variant, s.first, s.out, s.timestamp, s.shift, s.layer
		state.Earlier, state.WantsKeyFrame = r.saveEarlier(), d.keyFrames.wanted
	}
	return state
}

// inherit continues the sequence numbers and timestamps, before d is subscribed. If the track has
// the same packets as the old one, it goes on with the next of them; otherwise with a keyframe.
func (d *downTrack) inherit(old Inheritance, now int64) (seamless bool) {
	r := &d.rewrite
	r.last, r.lastRTP, r.lastAt, r.picture, r.any = old.Last, old.LastRTP, old.At-old.Age, old.Picture, old.Any
	r.descriptors.Position = old.Descriptors
	d.floor, d.repair.sequence, d.lost, d.choice.notified = old.Last, old.Repair, old.Lost, old.Suspended
	d.outage = outage{confirmed: d.usedNumbers() - old.Unconfirmed, holds: old.Unconfirmed >= maxUnconfirmed}
	d.packets.Store(old.Packets)
	d.octets.Store(old.Octets)
	// Without RTX, a retransmission repeats an old number. Descriptors are readable only from a keyframe on.
	if old.Lineage != d.track.lineage || old.Variant < 0 || old.Variant >= len(d.track.variants) || now-r.lastAt > seamlessLimit ||
		d.choice.paused || d.track.MutedBy() != "" || d.sealed != nil || d.codec.DescriptorID != 0 {
		return false
	}
	for _, s := range old.Earlier {
		r.push(segment{variant: old.Variant, first: s.First, out: s.Out, timestamp: old.Timestamp, shift: s.Shift, layer: s.Layer})
	}
	r.push(segment{variant: old.Variant, first: old.First, out: old.Out, timestamp: old.Timestamp, shift: old.Shift, layer: old.Layer})
	r.seen, r.given, r.dropped, r.droppedRTP, r.target = old.Seen, old.Given, old.Dropped, old.DroppedRTP, old.Layer
	d.choice.current, d.behind, d.keyFrames.wanted = old.Variant, old.Seen+1, old.WantsKeyFrame
	from := old.Seen + 1
	if d.audio == nil {
		from -= min(repairMargin, from-1)
		d.backfill = &backfill{variant: old.Variant, until: now + backfillPeriod, awaited: map[uint64]awaitedPacket{}}
	}
	d.track.variants[old.Variant].needFrom(from)
	return true
}

// needFrom notes the oldest packet that a subscriber is missing, which a remote track then requests.
func (v *Variant) needFrom(extended uint64) {
	for {
		before := v.needed.Load()
		if before != 0 && before <= extended || v.needed.CompareAndSwap(before, extended) {
			return
		}
	}
}

// Sent is where a downTrack has stopped.
type Sent struct {
	Any                     bool
	Seen, Last, Given       uint64
	LastRTP                 uint32
	Age                     int64 // of the last packet, in nanoseconds
	Picture                 codec.Shift
	Dropped                 bool
	DroppedRTP              uint32
	Repair, Packets, Octets uint32
	Lost                    int64
	Suspended               bool
	Unconfirmed             uint64        `json:",omitzero"` // see outage.go
	Descriptors             svc.Position  `json:",omitzero"`
	PlayoutDelay            time.Duration `json:",omitzero"`

	// The current segment, unless Variant is none.
	Variant    int
	First, Out uint64
	Timestamp  uint32
	Shift      codec.Shift
	Layer      svc.Layer

	Earlier       []sentSegment `json:",omitzero"` // oldest first
	WantsKeyFrame bool          `json:",omitzero"`
}

// savedSegments is how many earlier segments retransmissions reach into after a move. While layers are
// dropped, they cover half a second or more.
const savedSegments = 8

// sentSegment is a segment of the same stream as the current one.
type sentSegment struct {
	First, Out uint64
	Shift      codec.Shift
	Layer      svc.Layer
}

func (r *rewriter) saveEarlier() (list []sentSegment) {
	for i := max(r.stream, r.count-1-savedSegments); i < r.count-1; i++ {
		if s := r.segmentAt(i); s.live <= s.first { // cached frames have other timestamps
			list = append(list, sentSegment{First: s.first, Out: s.out, Shift: s.shift, Layer: s.layer})
		}
	}
	return list
}
