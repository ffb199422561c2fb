package roomactor

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Messages of a peer's actor to its room.
type (
	// joined says that a socket joined; the room answers the request.
	joined struct {
		member  *member
		session *session
		taken   *atomic.Bool // of the request
		request *actor.Request
	}
	// sessionChanged says that the connection continues on the websocket of another token.
	sessionChanged struct {
		member  *member
		session admit.Session
	}
	// left says that the socket is gone.
	left struct {
		member *member
		reason room.Disconnect
	}
	// replaced says that the socket is dead, and that another one joins.
	replaced struct {
		member      *member
		keepsTracks bool
	}
	// peerEnded says that the actor ended; on purpose, or not.
	peerEnded struct {
		member *member
		reason error
	}
)

func (r *roomActor) snapshot() *snapshot { return r.members.snapshot(r.record.WithoutPeers()) }

// departed is a peer that is gone, with its member if it had one.
type departed struct {
	id     string
	member *member
}

// updateMembers brings the members in line with the peers that an edit has changed, and returns those
// that are gone.
func (r *roomActor) updateMembers(e *roomrecord.Edit) (gone []departed, err error) {
	for _, id := range e.Effects.Peers {
		p, shown := r.record.Entry(id), r.members.shows(id)
		switch visible := p != nil && p.Visible(); {
		case visible && !shown && !r.entry.countPeers(1): // StopAll has just ended the room
			r.record.Drop(p)
			err = room.ErrNotFound
		case visible:
			if m := r.members.byID[id]; m != nil {
				m.setRules(rulesOf(&p.Peer, r.record.Attributes()))
				m.entered.Store(new(p.EnteredAt()))
			}
			r.members.put(p.Added, p.Snapshot())
		case shown:
			r.departures++
			gone = append(gone, departed{id, r.members.remove(id)})
		}
	}
	if slices.ContainsFunc(e.Effects.Updates, func(u roomrecord.Update) bool { return len(u.Attributes) > 0 }) {
		for id, m := range r.members.byID {
			m.setRules(rulesOf(&r.record.Entry(id).Peer, r.record.Attributes()))
		}
	}
	return gone, err
}

// dismiss ends the member of a peer that is gone, with the reason that its tombstone gives.
func (r *roomActor) dismiss(self *actor.Self, peer departed) {
	reason, text, tombstone := room.Removed, "", r.record.Entry(peer.id)
	// There is none if the peer has ended with an older room; see roomrecord.EndAbsorbed.
	if tombstone != nil && tombstone.Removed.Value != nil {
		why := tombstone.Removed.Value
		if text = why.Reason; why.Superseded {
			reason = room.Replaced
		}
	}
	if peer.member != nil {
		peer.member.stop(self, reason, closeNormal, removalText(text))
	}
	if tombstone != nil && r.entry.isPart { // the peer may return to this node
		r.record.Drop(tombstone)
	}
}

// closeIfEnded closes the connection of a peer that outlasts its meeting.
func (r *roomActor) closeIfEnded(self *actor.Self, event room.Event) {
	ended, ok := event.(room.PeerDisconnected)
	if m := r.members.byID[ended.Peer]; ok && ended.Reason == room.Removed && m != nil {
		r.members.deactivate(m)
		m.stop(self, room.Removed, closeNormal, removalText(admit.MeetingEnded))
	}
}

func (r *roomActor) peerJoined(self *actor.Self, m joined) {
	if !r.members.has(m.member) {
		m.request.Reply(reply{err: room.ErrPeerNotFound}, nil)
		return
	}
	e, id := r.begin(), m.member.id
	ticket := admit.TicketOf(m.session.sink)
	e.SetSession(id, ticket.Session)
	if was := r.record.Entry(id).Presence; !was.Connected { // else it has changed sockets
		next := was.Next(e.Stamp(), roomrecord.Local, m.session.client.Signaling(), e.Now)
		next.Hosted = ticket.Publishes && next.Signaling != room.SignalingHTTP // an RTMP encoder
		e.TakeReport(id, next)
	}
	_ = r.carryOut(self, e) // it adds no peer
	if !m.taken.CompareAndSwap(false, true) {
		m.session.Gone(room.ConnectionLost) // who asked waits no longer
	}
	m.request.Reply(reply{value: m.session}, nil)
}

func (r *roomActor) sessionChanged(self *actor.Self, m sessionChanged) {
	if r.members.has(m.member) {
		e := r.begin()
		e.SetSession(m.member.id, m.session)
		_ = r.carryOut(self, e) // it adds no peer
	}
}

// observe records what has happened to a peer's connection. Only a crash needs none.
func (r *roomActor) observe(self *actor.Self, m *member, event room.Event) {
	if !r.members.has(m) {
		return
	}
	_, crashed := event.(room.PeerCrashed)
	if was := r.record.Entry(m.id).Presence; was.Connected || crashed {
		e := r.begin()
		e.TakeReport(m.id, was.After(event, r.sourceOf(m.id, event)))
		_ = r.carryOut(self, e) // it adds no peer
	}
}

// peerReplaced: the client publishes its tracks anew.
func (r *roomActor) peerReplaced(self *actor.Self, m replaced) {
	if !r.members.has(m.member) {
		return
	}
	r.entry.logPeer(slog.LevelInfo, m.member.id, "Peer %q has come back by another socket; its old one does not answer", m.member.id)
	if m.keepsTracks {
		return
	}
	for _, t := range r.record.Entry(m.member.id).Presence.Tracks {
		r.observe(self, m.member, room.TrackRemoved{Track: room.Track{ID: t.ID}})
	}
}

// peerEnded: whoever removes a peer on purpose takes it out first, so one that
// is still here crashed.
func (r *roomActor) peerEnded(self *actor.Self, m peerEnded) {
	if r.members.has(m.member) {
		r.entry.logPeer(slog.LevelError, m.member.id, "Peer %q crashed: %v", m.member.id, m.reason)
		r.observe(self, m.member, room.PeerCrashed{Reason: knownReason(m.reason)})
	}
}
