package sfu

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/mutes"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/packethub"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/turn"
)

// session is a connected peer: the Endpoint that joins a dialect's client, a connection and a
// subscription policy to a room. All its methods but those of Endpoint run on the peer's mailbox.
type session struct {
	peer     *Peer
	join     dialect.Join
	metadata any
	member   *Member // nil before it has joined the room

	client        dialect.Client
	connection    *connection.Connection
	subscriptions subscription.Policy
	roster        roster

	selective atomic.Bool // the client has sent a selection
	closed    bool
	lost      bool // see lose

	loggedEncrypted bool // see reportEncrypted

	inbox       inbox
	packets     *packethub.Port // nil without dialect.Join.Packets
	results     messageResults
	moves       moves
	checkpoints checkpoints
}

// newSession makes the parts that a join has chosen. credentials are zero unless the client has some.
func newSession(p *Peer, j dialect.Join, credentials turn.Credentials) *session {
	s := &session{peer: p, join: j}
	s.checkpoints.session = s
	if j.Packets {
		s.packets = p.room.engine.packets.NewPort(portOwner{s}, p.budget, p.log)
	}
	p.rules.endpoint, p.rules.decrypts, p.rules.records = p.id, j.Decrypts, j.Records
	j.Profile.Data = s.packets.Limit(j.Profile.Data)
	j.Profile.Simulcast = p.options.Simulcast
	s.connection = p.room.engine.connections.New(connection.Config{
		Profile: j.Profile, Peer: p.id, VideoCodec: *p.room.codec.Load(), Log: p.log, Meter: &p.meter, Owner: connectionOwner{s}, Credentials: credentials,
		ClientAddr: func() netip.Addr { return p.options.ClientAddr },
	})
	s.client = j.Client(sessionCommands{s})
	s.subscriptions = subscription.New(j.Policy, s.subscriptionConfig())
	s.roster = newRoster(s, j.Policy)
	s.setSelection(j.Selection)
	return s
}

func (s *session) subscriptionConfig() subscription.Config {
	return subscription.Config{
		Peer: s.peer.id, Log: s.peer.log, Sender: s.connection.Link(), Style: s.join.Policy.Style,
		Receives: s.receives, Negotiating: s.client.Negotiating, After: s.after, Notify: s.subscriptionEvent,
	}
}

func (s *session) receives(t *Track) bool { return s.peer.rules.Receives(t) }

func (s *session) subscriptionEvent(e subscription.Event) {
	switch e := e.(type) {
	case subscription.SourceChanged:
		s.lose()
	case subscription.SlotsChanged:
		s.roster.slotsChanged(e)
	case subscription.Continued:
		s.continued(e.Old, e.New)
	}
	s.client.Subscription(e)
}

// continued notifies the client of how a track differs from the one whose slot it has taken.
func (s *session) continued(old, t *Track) {
	if !forward.SameJSON(old.Metadata(), t.Metadata()) {
		s.client.Room(dialect.TrackUpdated{Track: t, Metadata: t.Metadata()})
	}
	if old.MutedBy() != t.MutedBy() {
		s.client.Room(dialect.TrackMuted{Track: t, By: t.MutedBy()})
	}
	for _, rid := range t.Config().RIDs {
		if disabled := slices.Contains(t.Disabled(), rid); disabled != slices.Contains(old.Disabled(), rid) {
			s.client.Room(dialect.LayerToggled{Track: t, RID: rid, Disabled: disabled})
		}
	}
}

// Info implements Endpoint.
func (s *session) Info() EndpointInfo {
	return EndpointInfo{ID: s.peer.id, Type: TypeWebRTC, Metadata: s.metadata, Identity: s.peer.rules.Identity}
}

// Notify implements Endpoint.
func (s *session) Notify(n Notice) {
	s.notePublications(n)
	switch notice := n; n := n.(type) {
	case Message:
		n.cache = s.peer.room.fanout.of(notice).cache
		s.postNotice(func() { s.deliver(n) })
		return
	case captioned:
		s.noteCaption(n)
		return
	case EndpointRemoved, endpointAbsent:
		s.packets.ReadLast()
	case EndpointUpdated:
		if n.Endpoint.ID == s.peer.id {
			s.packets.Update(n.Endpoint)
			s.post(func() { s.client.Room(dialect.EndpointUpdated{Endpoint: n.Endpoint}) })
			return
		}
	case TrackMuted:
		if n.Track.Owner() == s.peer.id {
			s.post(func() { s.client.Room(dialect.TrackMuted{Track: n.Track, By: n.By}) })
			return
		}
	}
	encrypted := encryptedIn(n) // before the roster, which changes the lists of a Joined
	s.roster.notice(n)
	if len(encrypted) > 0 && !s.join.Decrypts {
		for _, t := range encrypted {
			s.peer.room.directory.Introduce(t.Owner())
		}
		s.post(func() { s.reportEncrypted(encrypted) })
	}
}

// Evicted implements Endpoint.
func (s *session) Evicted(error) {
	s.roster.evicted()
	s.post(s.close)
}

// self is for the client's first update.
func (s *session) self() dialect.Self {
	rules := s.peer.rules
	return dialect.Self{
		Identity: rules.Identity, Permissions: rules.Permissions, Grants: rules.Grants, MutedSources: mutes.Named(rules.Muted),
		Publications: s.allPublications(), RoomAttributes: rules.RoomAttributes,
	}
}

// post runs a function on the mailbox while the session lasts. Any goroutine may call it.
func (s *session) post(fn func()) {
	s.peer.box.Post(func() {
		if !s.closed {
			fn()
		}
	})
}

func (s *session) after(d time.Duration, fn func()) {
	run.Timer(d, connectionOwner{s}.Fail, func() { s.post(fn) })
}

// close ends the media. The caller leaves the room.
func (s *session) close() {
	if s.closed {
		return
	}
	s.closed = true

	// The bug that has crashed the peer may be in one of these steps, and the others must still release their part.
	for _, step := range []func(){
		func() { s.moves.abort(errNotMovable) },
		func() { s.packets.Close() },
		func() { s.checkpoints.outdate() },
		func() { s.client.Room(dialect.Ended{}) },
		func() { s.subscriptions.Close() },
		func() { s.connection.Close() },
	} {
		_ = run.Item("end of peer", s.peer.id, step)
	}
}

// fail crashes the peer, unless the session is not its current one.
func (s *session) fail(err error) {
	if s.peer.session == s {
		s.peer.crash(err)
		return
	}
	s.peer.log.Warn("media connection failed", "error", err)
	s.lose()
}

// lose reports, once, that a client without a socket is gone. For other clients, the socket decides.
func (s *session) lose() {
	if s.join.Lost != nil && !s.lost {
		s.lost = true
		s.peer.box.Post(func() { s.peer.lost(s) })
	}
}
