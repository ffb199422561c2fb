package sfu

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/signal"
)

// The roster events of a client with a pool.

// intercept takes the notices about the roster, which the directory replaces. Room.mu is held.
func (p *pool) intercept(n Notice) bool {
	s := p.session
	switch n := n.(type) {
	case Joined:
		d, entries := s.peer.room.enterDirectory(s)
		p.entered = d
		s.post(func() { p.joined(n.Member, d, entries) })
	case EndpointUpdated:
		return n.Endpoint.ID != s.peer.id
	case TrackMuted:
		return n.Track.Owner() != s.peer.id
	}
	return true
}

// evicted is called with Room.mu held. p may be nil.
func (p *pool) evicted() {
	if p != nil && p.entered != nil {
		p.entered.leave(p.session)
	}
}

func (p *pool) joined(m *Member, d *directory, entries []*entry) {
	s := p.session
	s.member, p.directory, p.rules, p.since = m, d, s.peer.rules, s.peer.room.engine.socket.Now()
	if s.arrived {
		p.rejoined(entries)
		return
	}
	c := s.connectedEvent()
	s.tell(signal.PoolConnected{Connected: c, Others: p.encode(entries), Pool: p.size})
	m.UpdateIdentity(c.Identity)     // it may have changed since Info
	if s.negotiation.state == idle { // otherwise the client has asked for the round already
		s.trigger()
	}
}

// rejoined replaces the roster that the client has brought from another node. Endpoints that this
// node lacks get time to arrive.
func (p *pool) rejoined(entries []*entry) {
	s := p.session
	s.member.UpdateIdentity(s.peer.rules.Identity)
	s.tell(signal.Roster{Endpoints: p.encode(entries)})
	p.arriving = true
	p.assign()
	if s.negotiation.state == idle && s.negotiation.again {
		s.trigger()
	}
	run.Timer(arrivalGrace, s.fail, func() { s.post(p.dropUnknown) })
}

func (p *pool) dropUnknown() {
	s, room := p.session, p.session.peer.room
	room.mu.Lock()
	present := slices.AppendSeq([]string{s.peer.id}, maps.Keys(p.directory.entries))
	room.mu.Unlock()
	s.tell(signal.Roster{Present: present})
	s.delivered, p.arriving = nil, false
	p.assign()
}

func (p *pool) takeBatch(b *rosterBatch) {
	maps.DeleteFunc(p.undecodable, func(ref signal.TrackRef, _ bool) bool { return p.directory.track(ref) == nil })
	if slices.ContainsFunc(b.changed, p.restricts) {
		p.session.tell(signal.Roster{Endpoints: p.encode(b.changed), Removed: b.removed})
	} else {
		p.session.peer.tellEncoded(b.text)
	}
	p.assign()
}

// rulesChanged lists the endpoints again of which the client receives other tracks now.
func (p *pool) rulesChanged() {
	if p.directory == nil {
		return
	}
	p.since = p.session.peer.room.engine.socket.Now()
	before := p.rules
	p.rules = p.session.peer.rules
	differs := func(t *Track) bool { return before.Receives(t) != p.rules.Receives(t) }
	if changed := slices.DeleteFunc(p.directory.list(), func(e *entry) bool { return !slices.ContainsFunc(e.tracks, differs) }); len(changed) > 0 {
		p.session.tell(signal.Roster{Endpoints: p.encode(changed)})
	}
	p.assign()
}

// restricts reports whether another endpoint has a track that the client may not receive.
func (p *pool) restricts(e *entry) bool {
	peer := p.session.peer
	return e.described.ID != peer.id && slices.ContainsFunc(e.tracks, func(t *Track) bool { return !peer.rules.Receives(t) })
}

// encode writes the entries of other endpoints, without the tracks that the client may not receive.
func (p *pool) encode(entries []*entry) []json.RawMessage {
	list := make([]json.RawMessage, 0, len(entries))
	for _, e := range entries {
		switch {
		case e.described.ID == p.session.peer.id:
		case len(e.tracks) > 0 && !slices.ContainsFunc(e.tracks, p.session.peer.rules.Receives):
			list = append(list, e.bare)
		case p.restricts(e):
			visible := e.described
			visible.Tracks = map[string]signal.RosterTrack{}
			for _, t := range e.tracks {
				if p.session.peer.rules.Receives(t) {
					visible.Tracks[t.id] = e.described.Tracks[t.id]
				}
			}
			text, _ := visible.Encode() // the whole entry could be encoded
			list = append(list, text)
		default:
			list = append(list, e.text)
		}
	}
	return list
}
