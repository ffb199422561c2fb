package room

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// findPeer is the request for the member that a client is to join.
type findPeer struct {
	id     string
	agent  bool
	ticket admit.Ticket
}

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
		reason Disconnect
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

// updateMembers brings the members in line with the peers that an edit has changed, and returns those
// whose peers are gone.
func (r *roomActor) updateMembers(self *actor.Self, e *roomrecord.Edit) (gone []*member, err error) {
	for _, id := range e.Effects.Peers {
		p, m := r.record.Entry(id), r.members.byID[id]
		switch {
		case p != nil && p.Visible():
			if m == nil {
				m = newMember(r.entry, &p.Peer)
				if failed := r.startPeer(self, m); failed != nil {
					r.record.Drop(p)
					err = failed
					continue
				}
			}
			m.setRules(rulesOf(&p.Peer, r.record.Attributes()))
			r.members.put(m, p.Snapshot())
		case m != nil:
			r.members.remove(m)
			gone = append(gone, m)
		}
	}
	if slices.ContainsFunc(e.Effects.Updates, func(u roomrecord.Update) bool { return len(u.Attributes) > 0 }) {
		for _, p := range r.record.Peers() {
			r.members.byID[p.ID].setRules(rulesOf(&p.Peer, r.record.Attributes()))
		}
	}
	return gone, err
}

// startPeer starts the actor and watches it.
func (r *roomActor) startPeer(self *actor.Self, m *member) error {
	sys, room := self.System(), self.PID()
	pid, err := sys.StartChild(peerSupervisorName, m)
	if err != nil {
		return err
	}
	m.pid = pid
	if !r.entry.join(m) {
		_ = sys.Exit(pid, actor.ErrNormal) // a moment ago, by StopAll
		return ErrNotFound
	}
	return sys.Watch(pid, func(reason error) {
		m.release(closeError, crashText(reason))
		m.drop() // no news if its Terminate has run
		r.entry.part(m)
		_ = sys.Send(room, peerEnded{m, reason})
	})
}

// dismiss ends the member of a peer that is gone, with the reason that its tombstone gives.
func (r *roomActor) dismiss(self *actor.Self, m *member) {
	reason, text, tombstone := Removed, "", r.record.Entry(m.id)
	if tombstone == nil { // it has ended with an older room; see roomrecord.EndAbsorbed
		m.stop(self, reason, closeNormal, removalText(text))
		return
	}
	if why := tombstone.Removed.Value; why != nil {
		if text = why.Reason; why.Superseded {
			reason = Replaced
		}
	}
	m.stop(self, reason, closeNormal, removalText(text))
	if r.entry.isPart { // the peer may return to this node
		r.record.Drop(tombstone)
	}
}

func (r *roomActor) findPeer(m findPeer) (*member, error) {
	p, err := r.record.Peer(m.id)
	if err != nil {
		return nil, err
	}
	return r.members.byID[m.id], p.MayJoin(m.agent, m.ticket, time.Now())
}

func (r *roomActor) peerJoined(self *actor.Self, m joined) {
	if !r.members.has(m.member) {
		m.request.Reply(reply{err: ErrPeerNotFound}, nil)
		return
	}
	e, id := r.begin(), m.member.id
	e.SetSession(id, admit.TicketOf(m.session.sink).Session)
	if was := r.record.Entry(id).Presence; !was.Connected { // else it has changed sockets
		e.TakeReport(id, was.Next(e.Stamp(), roomrecord.Local, m.session.client.Signaling(), e.Now))
	}
	_ = r.carryOut(self, e) // it adds no peer
	if !m.taken.CompareAndSwap(false, true) {
		m.session.Gone(ConnectionLost) // who asked waits no longer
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
func (r *roomActor) observe(self *actor.Self, m *member, event Event) {
	if !r.members.has(m) {
		return
	}
	_, crashed := event.(PeerCrashed)
	if was := r.record.Entry(m.id).Presence; was.Connected || crashed {
		e := r.begin()
		e.TakeReport(m.id, was.After(event, ""))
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
		r.observe(self, m.member, TrackRemoved{Track: Track{ID: t.ID}})
	}
}

// peerEnded: whoever removes a peer on purpose takes it out first, so one that
// is still here crashed.
func (r *roomActor) peerEnded(self *actor.Self, m peerEnded) {
	if r.members.has(m.member) {
		r.entry.logPeer(slog.LevelError, m.member.id, "Peer %q crashed: %v", m.member.id, m.reason)
		r.observe(self, m.member, PeerCrashed{Reason: knownReason(m.reason)})
	}
}
