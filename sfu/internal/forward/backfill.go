package forward

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/internal/trunk"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// After a move of either peer, a subscriber may ask for a video packet that its node has never
// noticed as missing. The request then goes to the publisher's node, and from there to the publisher.
const (
	// backfillPeriod is how long after a move that is done. No history reaches further back.
	backfillPeriod = 2 * seamlessLimit
	// backfillWait is how long a subscriber waits for such a packet before it wants a keyframe.
	backfillWait = int64(300 * time.Millisecond)
	// fetchSpacing is the least time between two requests for one packet, of all subscribers together.
	fetchSpacing = int64(40 * time.Millisecond)
	// maxFetched bounds the packets that a subscriber awaits, and those that are requested in fetchSpacing.
	maxFetched = 128
)

// backfill has the packets that a continued subscription awaits. It is guarded by downTrack.mu.
type backfill struct {
	variant int
	until   int64
	awaited map[uint64]awaitedPacket // by incoming number
	due     []uint64                 // to be fetched once the lock is released
}

type awaitedPacket struct {
	sequence uint16 // outgoing
	since    int64
}

// covers reports whether the missing packets of a variant are fetched. b may be nil.
func (b *backfill) covers(variant int, now int64) bool {
	return b != nil && b.variant == variant && now < b.until
}

// await takes a NACK for a packet that the history lacks. It reports false if a keyframe is needed.
func (b *backfill) await(extended uint64, sequence uint16, now int64) bool {
	a, known := b.awaited[extended]
	if !known {
		if len(b.awaited) >= maxFetched {
			return false
		}
		a = awaitedPacket{sequence: sequence, since: now}
		b.awaited[extended] = a
	}
	b.due = append(b.due, extended)
	return now-a.since < backfillWait
}

// fetchAwaited follows resend.
func (d *downTrack) fetchAwaited(now int64) {
	d.mu.Lock()
	b := d.backfill
	if b == nil {
		d.mu.Unlock()
		return
	}
	due := b.due
	b.due = nil
	d.mu.Unlock()
	d.track.variants[b.variant].fetch(due, now)
}

// supply sends a late packet that the client has asked for. It goes as a retransmission, because
// its own number may have been used. d.mu is held.
func (d *downTrack) supply(p *rtp.Packet, out *transport.Batch) {
	if d.backfill == nil || d.repair.stream == nil {
		return
	}
	if _, awaited := d.backfill.awaited[p.Extended]; !awaited {
		return
	}
	delete(d.backfill.awaited, p.Extended)
	if numbers, ok := d.rewrite.late(p); ok && !numbers.filler && !d.down.pacing.hold(pacedPacket{d, p, numbers, true}) {
		d.repeat(p, numbers, out)
	}
}

// watchBackfill wants a keyframe for an overdue packet, also if the client has stopped asking. d.mu is held.
func (d *downTrack) watchBackfill(now int64) {
	b := d.backfill
	if b == nil {
		return
	}
	for extended, a := range b.awaited {
		if p := d.track.variants[b.variant].history.Get(extended); p != nil {
			p.Release()
			delete(b.awaited, extended)
		} else if now-a.since >= backfillWait && d.needs(a.sequence) {
			d.keyFrames.want(now)
		}
	}
	if now > b.until+backfillWait {
		d.backfill = nil
	}
}

// fetches limits the requests for a variant's packets.
type fetches struct {
	mu    sync.Mutex
	asked map[uint64]int64
}

// admit returns the packets to request now, in ascending order.
func (f *fetches) admit(numbers []uint64, now int64) (due []uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.asked == nil {
		f.asked = map[uint64]int64{}
	}
	maps.DeleteFunc(f.asked, func(_ uint64, at int64) bool { return now-at >= fetchSpacing })
	for _, n := range numbers {
		if _, recent := f.asked[n]; !recent && len(f.asked) < maxFetched {
			f.asked[n], due = now, append(due, n)
		}
	}
	slices.Sort(due)
	return due
}

// fetch requests packets from where the track comes from. Any goroutine may call it.
func (v *Variant) fetch(numbers []uint64, now int64) {
	if len(numbers) == 0 || v.track.config.fetch == nil {
		return
	}
	if due := v.fetches.admit(numbers, now); len(due) > 0 {
		v.track.config.fetch(v.index, due)
	}
}

// fetch sends a NACK to the publisher.
func (u *UpTrack) fetch(variant int, numbers []uint64) {
	ssrc, up := u.ssrcs[variant].Load(), u.link.up
	if ssrc == 0 {
		return
	}
	sequences := make([]uint16, len(numbers))
	for i, n := range numbers {
		sequences[i] = uint16(n)
	}
	up.tally.Asked.Add(int64(len(sequences)))
	up.send(feedback.NACK(up.ssrc, ssrc, sequences))
}

// backfill sends the earlier video packets of a Demand at once, because the next frame may be a second away.
func (e *Export) backfill(w *Demand) {
	for i, v := range e.track.variants[:min(len(e.track.variants), MaxVariants)] {
		if e.track.Kind() != Video || w.Variants&^e.withheld.Load()&^e.interrupted.Load()&variantBit(i) == 0 {
			continue
		}
		if newest := v.history.Newest(); w.From[i] != 0 && w.From[i] <= newest {
			var numbers []uint64
			for n := max(w.From[i], newest-min(newest, maxReplay)); n <= newest; n++ {
				numbers = append(numbers, n)
			}
			e.sendKept(v, numbers)
			w.From[i] = newest + 1
		}
		if missing := w.Missing[i]; len(missing) > 0 {
			v.fetch(e.sendKept(v, missing[:min(len(missing), maxFetched)]), e.trunk.Now())
		}
	}
}

// sendKept sends packets from the history, and returns those that it lacks.
func (e *Export) sendKept(v *Variant, numbers []uint64) (lacking []uint64) {
	out := transport.NewBatch(true)
	defer out.Release()
	for _, n := range numbers {
		p := v.history.Get(n)
		if p == nil {
			lacking = append(lacking, n)
			continue
		}
		e.trunk.Send(trunk.Stream{Label: e.label, Variant: uint8(v.index)}, v.history, []*rtp.Packet{p}, out)
		if p.Release(); out.Full() {
			out.Flush()
		}
	}
	return lacking
}
