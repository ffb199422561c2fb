package sfu

import (
	"maps"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/relay"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// roster is how a session learns of the other endpoints and their tracks. notice and evicted are called
// with Room.mu held. The other methods run on the mailbox.
type roster interface {
	notice(Notice)
	evicted()
	// rulesChanged follows a change of what the backend lets the client receive.
	rulesChanged()
	// selectionChanged follows a change of what the client wants.
	selectionChanged(before Rules)
	// introduce precedes a message of an endpoint, and slotsChanged the event of that name.
	introduce(id string)
	slotsChanged(subscription.SlotsChanged)

	// save lists the endpoints that the client knows, given those of the room.
	save(present []EndpointState) []relay.RemoteEndpoint
	restore([]relay.RemoteEndpoint)
	// endGrace drops what the client has brought from another node, and this room does not have.
	endGrace()
}

func newRoster(s *session, policy subscription.Choice) roster {
	if policy.Pool != nil && policy.Fixed == nil {
		return &pooledRoster{session: s, size: *policy.Pool}
	}
	return &eventRoster{session: s, absent: map[string]EndpointInfo{}}
}

// eventRoster passes on each notice of the room. An absent endpoint (absence.go) stays in the client's
// roster, and keeps its slots.
type eventRoster struct {
	session *session
	absent  map[string]EndpointInfo // endpoints that the client has, but the room does not
}

func (r *eventRoster) evicted() {}

func (r *eventRoster) notice(n Notice) {
	s := r.session
	if joined, ok := n.(Joined); ok {
		caches := s.peer.room.caches()
		s.post(func() {
			if !s.moves.rejoin(s, func() { r.rejoined(joined.Others) }) {
				r.joined(joined.Others, caches)
			}
		})
		return
	}
	fanout := &s.peer.room.fanout
	s.peer.box.PostNotice(fanout.longestWait, rosterNotice{r, fanout.of(n)})
}

// rosterNotice implements mailbox.Notice.
type rosterNotice struct {
	roster *eventRoster
	notice *sharedNotice
}

func (n rosterNotice) Take() { n.roster.take(n.notice) }

// take runs on the mailbox.
func (r *eventRoster) take(shared *sharedNotice) {
	s, cache := r.session, shared.cache
	if s.closed {
		return
	}
	switch n := shared.Notice.(type) {
	case EndpointAdded:
		if !r.returns(n.Endpoint) {
			s.client.Room(shared.update)
		}
	case EndpointUpdated:
		s.client.Room(shared.update)
	case EndpointRemoved:
		s.subscriptions.Apply(shared.left)
	case endpointAbsent:
		r.absent[n.Endpoint.ID] = n.Endpoint
		s.subscriptions.Apply(subscription.Absent{Endpoint: n.Endpoint.ID})
	case absenceEnded:
		_, left := r.absent[n.ID]
		delete(r.absent, n.ID)
		s.subscriptions.Apply(subscription.AbsenceEnded{Endpoint: n.ID, Left: left, Reason: n.reason})
	case TracksPublished:
		s.subscriptions.Apply(subscription.Published(n))
	case TracksUnpublished:
		s.subscriptions.Apply(subscription.Unpublished{Endpoint: n.Endpoint, Tracks: n.Tracks})
	case AudienceChanged:
		if s.subscriptions.Has(n.Track) != s.receives(n.Track) {
			r.rulesChanged()
		}
	case TrackUpdated:
		r.trackChanged(n.Track, dialect.TrackUpdated{Track: n.Track, Metadata: n.Metadata, Cache: cache})
	case EncodingToggled:
		r.trackChanged(n.Track, dialect.LayerToggled{Track: n.Track, RID: n.RID, Disabled: n.Disabled, Cache: cache})
	case TrackMuted:
		r.trackChanged(n.Track, dialect.TrackMuted{Track: n.Track, By: n.By, Cache: cache})
	}
}

func (r *eventRoster) trackChanged(t *Track, u dialect.Update) {
	if r.session.subscriptions.Has(t) {
		r.session.client.Room(u)
	}
}

// joined gives the client the room, and slots for its tracks.
func (r *eventRoster) joined(others []EndpointState, caches []*dialect.Cache) {
	s := r.session
	var all []*Track
	for _, o := range others {
		all = append(all, o.Tracks...)
	}
	admitted := subscription.ByOwner(s.subscriptions.Admit(all))
	for i, o := range others {
		others[i].Tracks = admitted[o.ID]
	}
	s.client.Room(dialect.Joined{Self: s.self(), Others: others, Caches: caches})
	if s.closed { // a dialect may negotiate at once, and fail
		return
	}
	s.member.UpdateIdentity(s.peer.rules.Identity) // it may have changed since Info
	for _, o := range others {
		if len(o.Tracks) > 0 {
			s.client.Subscription(subscription.Added{Endpoint: o.ID, Tracks: o.Tracks})
		}
	}
	if s.subscriptions.Lines() != (subscription.Lines{}) {
		s.client.Subscription(subscription.NegotiationNeeded{})
	}
}

// rejoined notifies a client that has moved here only of what differs.
func (r *eventRoster) rejoined(others []EndpointState) {
	for _, o := range others {
		if !r.returns(o.EndpointInfo) {
			r.session.client.Room(&dialect.EndpointAdded{Endpoint: o.EndpointInfo})
		}
		r.session.subscriptions.Apply(subscription.Published{Endpoint: o.ID, Tracks: o.Tracks})
	}
}

// returns reports whether an endpoint that joins was only absent. Then the client learns what has changed.
func (r *eventRoster) returns(e EndpointInfo) bool {
	before, absent := r.absent[e.ID]
	delete(r.absent, e.ID)
	if absent && (before.Identity != e.Identity || !forward.SameJSON(before.Metadata, e.Metadata)) {
		r.session.client.Room(dialect.EndpointUpdated{Endpoint: e})
	}
	return absent
}

func (r *eventRoster) rulesChanged() { r.session.subscriptions.Apply(subscription.RulesChanged{}) }

// selectionChanged negotiates only if the client gets or loses a track.
func (r *eventRoster) selectionChanged(before Rules) {
	p := r.session.peer
	if slices.ContainsFunc(p.room.tracksExcept(p.id), func(t *Track) bool { return before.Receives(t) != p.rules.Receives(t) }) {
		r.rulesChanged()
	}
}

func (r *eventRoster) save(present []EndpointState) (list []relay.RemoteEndpoint) {
	known := slices.Collect(maps.Values(r.absent))
	for _, o := range present {
		known = append(known, o.EndpointInfo)
	}
	for _, e := range known {
		if e.ID != r.session.peer.id {
			list = append(list, relay.RemoteEndpoint{ID: e.ID, Type: e.Type, Metadata: forward.RawJSON(e.Metadata), Identity: e.Identity})
		}
	}
	return list
}

// restore counts all endpoints as absent, until the room lists them.
func (r *eventRoster) restore(known []relay.RemoteEndpoint) {
	for _, e := range known {
		r.absent[e.ID] = EndpointInfo{ID: e.ID, Type: e.Type, Metadata: e.Metadata, Identity: e.Identity}
	}
}

func (r *eventRoster) endGrace() {
	s := r.session
	ids := slices.AppendSeq(s.subscriptions.Awaited(), maps.Keys(r.absent))
	slices.Sort(ids)
	s.peer.room.endUnknownAbsences(s, slices.Compact(ids))
}

func (r *eventRoster) introduce(string) {}

func (r *eventRoster) slotsChanged(subscription.SlotsChanged) {}
