package sfu

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/wakeups"
)

// fanout is what the sessions share of the notice that is being broadcast. It is zero at other times.
// Notices that wait keep their order, and anything urgent for a session takes them along.
type fanout struct {
	longestWait  time.Duration // in a busy room; 0: the notice is urgent
	notice       *sharedNotice
	publications *dialect.Publications
}

// sharedNotice is a notice with what its receivers need to make only once.
type sharedNotice struct {
	Notice
	cache  *dialect.Cache      // for its encodings; nil: it has one receiver
	update dialect.Update      // of an EndpointAdded or EndpointUpdated
	left   subscription.Change // of an EndpointRemoved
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
	r.noteInDirectory(n)
	defer func() { r.fanout = fanout{} }()
	cache, wait := &dialect.Cache{}, wakeups.NoticeWait(r.size())
	switch about := n.(type) {
	case EndpointAdded:
		cache = but.cache
	case EndpointUpdated:
		cache = r.member(about.Endpoint.ID).cache
	case TracksPublished, TracksUnpublished: // media wait for these
		wait = 0
	}
	r.fanout = fanout{longestWait: wait, notice: newSharedNotice(n, cache)}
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
		list.Endpoints[owner], list.States = slices.Clone(m.tracks), dialect.StatesOf(m.tracks)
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
	s.peer.box.PostPaced(s.peer.room.fanout.longestWait, func() {
		if !s.closed {
			fn()
		}
	})
}
