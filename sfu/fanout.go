package sfu

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// fanout is what the sessions share of the notice that is being broadcast. It is zero at other times.
// Notices that wait keep their order, and anything urgent for a session takes them along.
type fanout struct {
	due          time.Time // zero: at once
	notice       *sharedNotice
	publications *dialect.Publications
}

// sharedNotice is a notice with what its receivers need to make only once.
type sharedNotice struct {
	Notice
	cache    *dialect.Cache      // for its encodings; nil: it has one receiver
	update   dialect.Update      // of an EndpointAdded or EndpointUpdated
	left     subscription.Change // of an EndpointRemoved
	outdated atomic.Bool         // see Member.batched
}

func newSharedNotice(n Notice, cache *dialect.Cache) *sharedNotice {
	shared := &sharedNotice{Notice: n, cache: cache}
	switch n := n.(type) {
	case EndpointAdded:
		shared.update = &dialect.EndpointAdded{Endpoint: n.Endpoint, Cache: cache}
	case EndpointUpdated:
		shared.update = dialect.EndpointUpdated{Endpoint: n.Endpoint, Cache: cache}
	case EndpointRemoved:
		shared.left = subscription.Left{Endpoint: n.ID, Tracks: n.Tracks, Reason: n.reason}
	}
	return shared
}

// of takes the argument of Endpoint.Notify.
func (f *fanout) of(n Notice) *sharedNotice {
	if f.notice != nil {
		return f.notice
	}
	return newSharedNotice(n, nil)
}

// broadcast tells all members but one (nil: all).
func (r *Room) broadcast(but *Member, n Notice) {
	r.directory.note(n)
	defer func() { r.fanout = fanout{} }()
	switch about := n.(type) {
	case EndpointAdded:
		r.fanout = fanout{due: r.batches.OfJoin(r.size()), notice: newSharedNotice(n, but.cache)}
	case EndpointUpdated:
		m := r.member(about.Endpoint.ID)
		r.fanout = fanout{due: r.batches.OfChange(len(m.tracks) > 0, r.size()), notice: newSharedNotice(n, m.cache)}
		if m.batched != nil {
			m.batched.outdated.Store(true)
		}
		if m.batched = nil; !r.fanout.due.IsZero() {
			m.batched = r.fanout.notice
		}
	case EndpointRemoved:
		r.fanout.due = r.batches.OfChange(len(about.Tracks) > 0, r.size())
	case TrackUpdated, TrackMuted, EncodingToggled:
		r.fanout.due = r.batches.OfChange(true, r.size())
	case Message:
		r.fanout.due = r.batches.OfMessage(r.size())
	}
	if r.fanout.notice == nil {
		r.fanout.notice = newSharedNotice(n, &dialect.Cache{})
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
	if r.fanout.notice != nil {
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
	s.peer.box.postLater(s.peer.room.fanout.due, func() {
		if !s.closed {
			fn()
		}
	})
}
