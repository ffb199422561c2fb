package forward

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// A machine with too much to do falls behind, and what comes late is of no use. So
// pictures are left out, whole and of everybody alike, until it has caught up: each
// publisher's as far as they wait. Sound is never left out, and does not wait for
// pictures.
const (
	// tooOld is how long packets may wait to be forwarded.
	tooOld = int64(100 * time.Millisecond)
	// standing is for how long they may be older without a break: a pause of the
	// machine passes, and lost frames would be worse.
	standing = int64(500 * time.Millisecond)
	// lowestFor is how long simulcast then stays at its smallest variant. With the keyframe
	// after it, the top layer returns within 10 s of the overload.
	lowestFor = int64(7 * time.Second)
	// longestHold bounds the random time for which a video stays off after the receive buffer has
	// overflowed. Each overflow costs audio, so the videos must not all return at once.
	longestHold = int64(2 * time.Second)
)

// backlog says whether packets always wait for too long.
type backlog struct {
	since     int64 // arrival of the first packet that was too old; 0: the newest was not
	heldUntil int64 // see longestHold
}

// stands takes when the oldest packet of a batch arrived.
func (b *backlog) stands(arrival, now int64) bool {
	switch {
	case now-arrival <= tooOld:
		b.since = 0
	case b.since == 0:
		b.since = arrival
	}
	return b.since != 0 && arrival-b.since > standing
}

// overload decides for all tracks of a node whether video gives way to audio. A nil one knows only
// the backlog that it is asked about.
type overload struct {
	socket *transport.Socket
	until  atomic.Int64 // tooOld after a backlog was last found standing
}

// affects takes the backlog of a client or an imported track, and when the oldest packet of its batch arrived.
func (o *overload) affects(b *backlog, arrival, now int64) bool {
	stands := b.stands(arrival, now)
	if o == nil {
		return stands
	}
	if stands {
		o.until.Store(now + tooOld)
	}
	return o.holds(b, now) || stands
}

func (o *overload) holds(b *backlog, now int64) bool {
	if now >= b.heldUntil && o.socket.Overflowing(now) {
		b.heldUntil = now + tooOld + rand.Int64N(longestHold-tooOld)
	}
	return now < b.heldUntil
}

// affectsOthers is the rule for a track that the node writes itself, whose packets wait in no queue.
func (o *overload) affectsOthers(b *backlog, now int64) bool {
	return o != nil && (o.holds(b, now) || now < o.until.Load())
}

// dropVideo counts a packet that gives way to audio.
func (t *Track) dropVideo(p *rtp.Packet, counts *tally.Shard) {
	counts.Dropped.Add(1)
	if t.Simulcast() {
		t.lowestUntil.Store(p.Arrival + lowestFor)
	}
}

// releaseLowest lets simulcast leave its smallest variant again.
func (t *Track) releaseLowest(now int64) {
	if until := t.lowestUntil.Load(); until != 0 && now > until {
		t.lowestUntil.Store(0)
	}
}

// skip drops a video from an overload up to its next keyframe. It belongs to the goroutine that writes the variant.
type skip struct {
	active  bool
	highest uint64 // a late packet of an older keyframe must not end it
}

// drops reports whether a packet of a video is not forwarded.
func (s *skip) drops(v *Variant, p *rtp.Packet, overloaded bool) bool {
	if !overloaded && (!s.active || p.Frame.KeyFrame && p.Extended >= s.highest) {
		if s.active {
			v.resumed.Store(p.Extended)
		}
		s.active, s.highest = false, max(s.highest, p.Extended)
		return false
	}
	s.active, s.highest = true, max(s.highest, p.Extended)
	if overloaded {
		v.track.dropVideo(p, v.track.tally)
	} else {
		v.track.tally.Dropped.Add(1)
		v.RequestKeyFrame(p.Arrival)
	}
	return true
}

// leaveOut reports whether a packet is not forwarded: its track is muted or not permitted, or
// the machine is overloaded. The numbers of a stream in which
// frames are left out go on in a new epoch: to subscribers that is another stream, which
// begins with a key frame and has no gap.
func (u *uplink) leaveOut(s *source, p *rtp.Packet, overloaded bool) bool {
	t := s.line.track
	published := t.live()
	if published != nil && (!overloaded || t.config.Kind != Video) {
		if s.skipped = s.skipped && !p.Frame.KeyFrame; s.skipped {
			s.requestKeyFrame(p.Arrival)
		}
		return false
	}
	if !s.skipped {
		s.skipped, s.epoch = true, t.epochs[s.variant]
		t.epochs[s.variant]++
	}
	if published != nil {
		published.dropVideo(p, u.tally)
	}
	return true
}
