package forward

import (
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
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
)

// backlog says whether packets always wait for too long.
type backlog struct {
	since int64 // arrival of the first packet that was too old; 0: the newest was not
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
	if published == nil {
		return true
	}
	u.tally.Dropped.Add(1)
	if published.Simulcast() {
		published.lowestUntil.Store(p.Arrival + lowestFor)
	}
	return true
}
