package sfu

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/budget"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// Waking a session costs a goroutine and a write, however many notices it has. So a busy room wakes its
// sessions in batches. The notices keep their order, and anything urgent for a session takes them along.
var wakeLimit = budget.Limit{Rate: 2000, Burst: 1000}

const (
	// maxWakeCost bounds the delay of a batch to half a second.
	maxWakeCost = 1000
	// joinDelay is short enough for a name that appears on a screen.
	joinDelay = 100 * time.Millisecond
)

// fanout is what the sessions share of the notice that is being broadcast. It is zero at other times.
type fanout struct {
	due          time.Time      // zero: at once
	cache        *dialect.Cache // for the notice's encodings
	publications *dialect.Publications
}

// broadcast tells all members but one (nil: all).
func (r *Room) broadcast(but *Member, n Notice) {
	r.directory.note(n)
	r.fanout = fanout{cache: &dialect.Cache{}}
	defer func() { r.fanout = fanout{} }()
	switch n := n.(type) {
	case EndpointAdded:
		r.fanout.cache, r.fanout.due = but.cache, time.Now().Add(joinDelay)
		if r.batchAt.After(r.fanout.due) {
			r.fanout.due = r.batchAt
		}
	case EndpointUpdated:
		r.fanout.cache, r.fanout.due = r.member(n.Endpoint.ID).cache, r.nextBatch()
	case EndpointRemoved, TrackUpdated, TrackMuted, EncodingToggled, Message:
		r.fanout.due = r.nextBatch()
	}
	for m := range r.everyone() {
		if m != but {
			m.endpoint.Notify(n)
		}
	}
}

// size is the number of a notice's receivers. r.mu is held.
func (r *Room) size() int { return len(r.members) + len(r.viewers) }

// nextBatch is zero if a notice may go at once. r.mu is held.
func (r *Room) nextBatch() time.Time {
	now := time.Now()
	if !now.Before(r.batchAt) {
		r.batchAt = now.Add(r.wakes.Delay(wakeLimit, now))
		r.wakes.Charge(wakeLimit, min(r.size(), maxWakeCost), now)
	}
	if r.batchAt.Equal(now) {
		return time.Time{}
	}
	return r.batchAt
}

// publicationsOf lists an endpoint's tracks. The caller must not change the result. r.mu is held.
func (r *Room) publicationsOf(owner string) *dialect.Publications {
	if r.fanout.publications != nil {
		return r.fanout.publications
	}
	list := &dialect.Publications{Endpoints: map[string][]*Track{owner: nil}}
	if m := r.member(owner); m != nil {
		list.Endpoints[owner] = slices.Clone(m.tracks)
	}
	if r.fanout.cache != nil {
		r.fanout.publications = list
	}
	return list
}

// caches are those of the members, in the order of states. r.mu is held.
func (r *Room) caches() []*dialect.Cache {
	list := make([]*dialect.Cache, len(r.members))
	for i, m := range r.members {
		list[i] = m.cache
	}
	return list
}

// postNotice is post for what follows from a notice. Room.mu is held.
func (s *session) postNotice(fn func()) {
	due := s.peer.room.fanout.due
	if due.IsZero() {
		s.post(fn)
		return
	}
	s.peer.box.postLater(due, func() {
		if !s.closed {
			fn()
		}
	})
}
