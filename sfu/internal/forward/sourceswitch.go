package forward

import (
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// How a subscription begins in a slot of a pool that has carried another track.

// opusFrame is the usual duration of an audio packet.
const opusFrame = int64(20 * time.Millisecond)

// sinceLast is the time from the slot's last packet to now. The first packet of a new source is
// stamped with it whatever its age, so the receiver plays it instead of dropping it as late.
func (d *downTrack) sinceLast() int64 {
	return max(d.down.transport.Load().Now()-d.rewrite.lastAt, opusFrame)
}

// beginAtOnset sends the packets since just before the speaker's first syllable, up to the end of the
// batch. The receiver's jitter buffer catches up by playing faster. d.mu is held.
func (d *downTrack) beginAtOnset(batch []*rtp.Packet, out *transport.Batch) bool {
	history, from := d.track.variants[0].history, d.lead
	d.lead = 0
	newest := batch[len(batch)-1].Extended
	if from == 0 || from > newest || newest-from >= historySizeAudio {
		return false
	}
	for ; from <= newest; from++ {
		p := history.Get(from)
		if p == nil {
			continue
		}
		d.begun(0, p)
		p.Release()
		for d.behind = from; d.follow(out) == replayBurst; {
		}
		d.behind = 0 // unlike after live, a packet that is missing now is forwarded when it arrives
		return true
	}
	return false
}

// fastForwardFrom is fastForward for a stream that continues another: first keeps the timestamp that
// change has given it.
func (r *rewriter) fastForwardFrom(first, newest *rtp.Packet) {
	s := r.current()
	stamped := s.apply(first).timestamp
	r.fastForward(newest)
	s.timestamp -= s.apply(first).timestamp - stamped
}

// switchSource prepares d before it is subscribed.
func (d *downTrack) switchSource(since, now int64) {
	d.newSource, d.choice.notified = true, false
	if d.audio == nil {
		return
	}
	d.lead = d.track.loudness.lead(since, now)
	if d.lead == 0 || !d.track.shadow {
		return
	}
	if first := d.track.variants[0].history.Get(d.lead); first != nil {
		first.Release()
	} else {
		d.track.variants[0].needFrom(d.lead)
	}
}
