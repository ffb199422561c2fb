package subscription

import (
	"math"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// slotRest is how long a video slot stays empty between two tracks, so that the client has taken it
// out of the previous track's element. Clients that ignore Occupant.After also rely on it to play the
// previous track's last frames.
const slotRest = int64(250 * time.Millisecond)

// contestRetry is when a pool with reserved slots looks again at a speaker that it had no slot for.
// The room's ranking wakes it only while the speakers outnumber all its slots.
const contestRetry = 200 * time.Millisecond

// pairingPause is how long a slot's occupant must have been silent to yield it to the speaker whose video
// is paired with it, although another slot is quieter. It outlasts the gaps in fluent speech.
const pairingPause = int64(2 * time.Second)

// assignAudio gives slots to the reserved tracks, and then by rank. Silent and muted tracks fill the
// rest, so that in a small room nothing ever changes.
func (p *pool) assignAudio(now int64) {
	ranking := p.catalog.Ranking()
	reserved := p.reserved(ranking)
	// offer reports false if no slot has an occupant below a rank, which then holds for later tracks too.
	offer := func(t *forward.Track, below int64) bool {
		l, until := p.quietest(t, reserved, now)
		if l == nil || until >= below {
			return false
		}
		if p.slotOf(t) == nil && p.current(t) {
			p.put(l, t, now)
		}
		return true
	}
	for _, t := range reserved {
		offer(t, math.MaxInt64)
	}
	for _, next := range ranking.Audible {
		if p.slotOf(next.Track) != nil || next.Track.MutedBy() != "" || offer(next.Track, max(now, next.Until-forward.DisplaceMargin)+1) {
			continue
		}
		if len(reserved) > 0 && len(ranking.Audible) <= p.size.Audio && next.Until > now {
			p.assignAfter(contestRetry)
		}
		break
	}
	for _, t := range ranking.Unmuted {
		if t.MutedBy() == "" && !offer(t, 1) {
			break
		}
	}
	for _, t := range ranking.All {
		if !offer(t, 0) {
			break
		}
	}
}

// reserved lists the tracks that no other displaces: those that the client or the backend has marked as
// always heard, and the dominant speaker. A pool of several slots keeps one for the other speakers.
func (p *pool) reserved(ranking *forward.Ranking) (list []*forward.Track) {
	add := func(t *forward.Track, limit int) {
		if len(list) < limit && t != nil && t.Kind() == forward.Audio && t.MutedBy() == "" && !slices.Contains(list, t) && p.current(t) {
			list = append(list, t)
		}
	}
	limit := p.size.Audio - 1
	for _, shown := range p.shown {
		add(p.catalog.Track(shown.Ref), max(limit, 1))
	}
	for _, t := range ranking.AlwaysHeard {
		add(t, max(limit, 1))
	}
	add(ranking.Dominant, limit)
	return list
}

// current is takes for a track of the ranking, which may be older than the catalog.
func (p *pool) current(t *forward.Track) bool { return p.takes(t) && p.catalog.Track(refOf(t)) == t }

func (l *slot) vacant() bool { return l.track == nil && l.sending }

// quietest is the audio slot that a track should get, and until when its occupant is audible.
// A speaker prefers the slot that is paired with its video, because only there does it have lip sync.
func (p *pool) quietest(t *forward.Track, reserved []*forward.Track, now int64) (best *slot, until int64) {
	speaks := forward.AudibleUntil(t, now) > now
	for i, l := range p.audio() {
		u := int64(-1 - affinity(t, p.video(), i)) // an empty slot comes before all others
		if l.track != nil {
			u = forward.AudibleUntil(l.track, now)
		}
		if !l.sending || slices.Contains(reserved, l.track) {
			continue
		}
		if speaks && u <= now-pairingPause && affinity(t, p.video(), i) == paired {
			return l, u
		}
		if best == nil || u < until {
			best, until = l, u
		}
	}
	return best, until
}

// paired is the highest affinity: the other slot has the same source.
const paired = 3

// affinity rates slot i for a track by the slot of the other kind that shares its stream.
func affinity(t *forward.Track, partners []*slot, i int) int {
	switch {
	case i >= len(partners):
		return 1
	case partners[i].track == nil:
		return 2
	case sameSource(partners[i].track, t):
		return paired
	}
	return 0
}

// assignVideo gives slots to the first videos that the client shows.
func (p *pool) assignVideo(now int64) {
	var wanted []*forward.Track
	var targets []forward.Target
	for _, shown := range p.shown {
		if len(wanted) == p.size.Video {
			break
		}
		if t := p.catalog.Track(shown.Ref); t != nil && t.Kind() == forward.Video && !slices.Contains(wanted, t) && p.takes(t) {
			wanted, targets = append(wanted, t), append(targets, shown.target())
		}
	}
	for _, l := range p.video() {
		if l.phase == carrying && !slices.Contains(wanted, l.track) {
			p.put(l, nil, now)
		}
	}
	for i, t := range wanted {
		l := p.slotOf(t)
		if l == nil {
			if l = p.restedSlot(t, now); l == nil {
				continue
			}
			p.put(l, t, now)
		}
		if next := targets[i]; next != (forward.Target{}) && next != l.target {
			l.setTarget(next)
		}
	}
}

// restedSlot is the empty video slot for a track. If all of them still rest, assign runs again.
func (p *pool) restedSlot(t *forward.Track, now int64) (best *slot) {
	rating, resting := -1, false
	for i, l := range p.video() {
		switch a := affinity(t, p.audio(), i); {
		case !l.vacant():
		case l.emptiedAt != 0 && now-l.emptiedAt < slotRest:
			resting = true
		case a > rating:
			best, rating = l, a
		}
	}
	if best == nil && resting {
		p.assignAfter(time.Duration(slotRest))
	}
	return best
}

func (p *pool) assignAfter(delay time.Duration) {
	if p.waking {
		return
	}
	p.waking = true
	p.After(delay, func() {
		p.waking = false
		p.assign()
	})
}
