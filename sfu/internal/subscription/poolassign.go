package subscription

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// slotRest is how long a video slot stays empty between two tracks. The client shows the slot in
// another element as soon as it is notified, and must have played the previous track's frames by then.
const slotRest = int64(250 * time.Millisecond)

// assignAudio gives slots to the loudest tracks. Silent tracks fill the rest, so that in a small
// room nothing ever changes.
func (p *pool) assignAudio(now int64) {
	ranking := p.catalog.Ranking()
	for _, next := range ranking.Audible {
		if p.slotOf(next.Track) != nil || !p.current(next.Track) {
			continue
		}
		l, until := p.quietest(next.Track, now)
		if l == nil || until > now && next.Until < until+forward.DisplaceMargin {
			break
		}
		p.put(l, next.Track, now)
	}
	for _, t := range ranking.All {
		if !slices.ContainsFunc(p.audio(), (*slot).vacant) {
			break
		}
		if p.slotOf(t) == nil && p.current(t) {
			l, _ := p.quietest(t, now)
			p.put(l, t, now)
		}
	}
}

// current is takes for a track of the ranking, which may be older than the catalog.
func (p *pool) current(t *forward.Track) bool { return p.takes(t) && p.catalog.Track(refOf(t)) == t }

func (l *slot) vacant() bool { return l.track == nil && l.sending }

// quietest is the audio slot that a track should get, and until when its occupant is audible.
func (p *pool) quietest(t *forward.Track, now int64) (best *slot, until int64) {
	for i, l := range p.audio() {
		u := int64(-1 - affinity(t, p.video(), i)) // an empty slot comes before all others
		if l.track != nil {
			u = forward.AudibleUntil(l.track, now)
		}
		if l.sending && (best == nil || u < until) {
			best, until = l, u
		}
	}
	return best, until
}

// affinity rates slot i for a track by the slot of the other kind that shares its stream.
func affinity(t *forward.Track, partners []*slot, i int) int {
	switch {
	case i >= len(partners):
		return 1
	case partners[i].track == nil:
		return 2
	case partners[i].track.Owner() == t.Owner() && partners[i].track.Screen() == t.Screen():
		return 3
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
	if best == nil && resting && !p.waking {
		p.waking = true
		p.After(time.Duration(slotRest), func() {
			p.waking = false
			p.assign()
		})
	}
	return best
}
