package sfu

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/budget"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// Waking a session costs a write, however many notices it has. So a busy room wakes its sessions in
// batches. The notices keep their order, and anything urgent for a session takes them along.
var (
	// An application may wait for a message, whereas a change of a participant is only shown.
	messageWakes = budget.Limit{Rate: 2000, Burst: 1000}
	updateWakes  = budget.Limit{Rate: 150, Burst: 300}
)

// joinDelay is short enough for a name that appears on a screen.
const joinDelay = 100 * time.Millisecond

// batches spaces the times at which a room wakes its sessions for one kind of notices.
type batches struct {
	wakes budget.Bucket
	due   time.Time
}

// next returns when a broadcast is due, at most half a second from now. The zero time means at once.
func (b *batches) next(limit budget.Limit, receivers int) time.Time {
	now := time.Now()
	if !now.Before(b.due) {
		b.due = now.Add(b.wakes.Delay(limit, now))
		b.wakes.Charge(limit, min(receivers, limit.Rate/2), now)
	}
	if b.due.Equal(now) {
		return time.Time{}
	}
	return b.due
}

// nextOfOne is next for a caller that asks once for each session instead of once for the room.
func (b *batches) nextOfOne(limit budget.Limit, longest time.Duration) time.Time {
	now := time.Now()
	delay := b.wakes.Delay(limit, now)
	if delay < longest {
		b.wakes.Charge(limit, 1, now)
	}
	if !now.Before(b.due) {
		if delay == 0 {
			return time.Time{}
		}
		b.due = now.Add(min(delay, longest))
	}
	return b.due
}

// fanout is what the sessions share of the notice that is being broadcast. It is zero at other times.
type fanout struct {
	due          time.Time      // zero: at once
	cache        *dialect.Cache // for the notice's encodings
	publications *dialect.Publications
	outdated     *atomic.Bool // see Member.batched
}

// broadcast tells all members but one (nil: all).
func (r *Room) broadcast(but *Member, n Notice) {
	r.directory.note(n)
	r.fanout = fanout{cache: &dialect.Cache{}}
	defer func() { r.fanout = fanout{} }()
	switch n := n.(type) {
	case EndpointAdded:
		r.fanout.cache, r.fanout.due = but.cache, time.Now().Add(joinDelay)
		if due := r.updates.next(updateWakes, r.size()); due.After(r.fanout.due) {
			r.fanout.due = due
		}
	case EndpointUpdated:
		m := r.member(n.Endpoint.ID)
		r.fanout.cache, r.fanout.due = m.cache, r.updates.next(updateWakes, r.size())
		if m.batched != nil {
			m.batched.Store(true)
		}
		if m.batched = nil; !r.fanout.due.IsZero() {
			m.batched = new(atomic.Bool)
		}
		r.fanout.outdated = m.batched
	case EndpointRemoved, TrackUpdated, TrackMuted, EncodingToggled:
		r.fanout.due = r.updates.next(updateWakes, r.size())
	case Message:
		r.fanout.due = r.messages.next(messageWakes, r.size())
	}
	for m := range r.everyone() {
		if m != but {
			m.endpoint.Notify(n)
		}
	}
}

// size is the number of a notice's receivers. r.mu is held.
func (r *Room) size() int { return len(r.members) + len(r.viewers) }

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
	due, outdated := s.peer.room.fanout.due, s.peer.room.fanout.outdated
	if due.IsZero() {
		s.post(fn)
		return
	}
	s.peer.box.postLater(due, func() {
		if !s.closed && (outdated == nil || !outdated.Load()) {
			fn()
		}
	})
}
