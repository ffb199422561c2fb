package roomactor

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// A peer has a member and an actor only from the start of a join until its connection has ended,
// because a persistent room may have very many former visitors.

// findPeer is the request for the member that a client is to join. The caller must call member.endJoin.
type findPeer struct {
	id     string
	agent  bool
	ticket admit.Ticket
}

// peerIdle says that a member may have neither a connection nor a join any more.
type peerIdle struct{ member *member }

func (r *roomActor) findPeer(self *actor.Self, request findPeer) (*member, error) {
	p, err := r.record.Peer(request.id)
	if err != nil {
		return nil, err
	}
	if err := p.MayJoin(request.agent, request.ticket, time.Now()); err != nil {
		return nil, err
	}
	if err := r.edit(self, func(e *roomrecord.Edit) error { return e.Enter(p.ID, request.ticket) }); err != nil {
		return nil, err
	}

	m := r.members.byID[p.ID]
	if m == nil {
		p = r.record.Entry(p.ID).Peer // it may have joined muted
		m = newMember(r.entry, &p)
		m.rules, m.clientName = rulesOf(&p, r.record.Attributes()), r.members.clientNames[p.ID]
		if err := r.startPeer(self, m); err != nil {
			return nil, err
		}
		r.members.activate(m)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.joins++
	return m, nil
}

// startPeer starts the actor and watches it.
func (r *roomActor) startPeer(self *actor.Self, m *member) error {
	sys, roomPID := self.System(), self.PID()
	pid, err := sys.StartChild(peerSupervisorName, m)
	if err != nil { // the supervisor restarts, or the node stops
		return fmt.Errorf("%w: %w", room.ErrUnreachable, err)
	}
	m.pid = pid
	if !r.entry.join(m) {
		_ = sys.Exit(pid, actor.ErrNormal) // a moment ago, by StopAll
		return room.ErrNotFound
	}
	return sys.Watch(pid, func(reason error) {
		m.release(closeError, crashText(reason))
		m.drop() // no news if its Terminate has run
		r.entry.part(m)
		_ = sys.Send(roomPID, peerEnded{m, reason})
	})
}

// endJoin follows a join, whatever its result.
func (m *member) endJoin() {
	m.mu.Lock()
	m.joins--
	m.mu.Unlock()
	m.reportIfIdle()
}

// idle is called with m.mu held.
func (m *member) idle() bool { return !m.ended && m.joins == 0 && m.session == nil && m.media == nil }

func (m *member) isIdle() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.idle()
}

func (m *member) reportIfIdle() {
	if m.isIdle() {
		_ = m.room.local.system.Send(m.room.actor(), peerIdle{m}) // no room: it has ended
	}
}

// endIfIdle makes a join fail that its caller has given up, and that the actor has not handled yet.
func (m *member) endIfIdle() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	idle := m.idle()
	m.ended = m.ended || idle
	return idle
}

// peerIdle keeps the actor of a peer that counts as connected, because it has yet to report the end.
func (r *roomActor) peerIdle(self *actor.Self, m *member) {
	if r.members.has(m) && !r.record.Entry(m.id).Presence.Connected && m.endIfIdle() {
		r.members.deactivate(m)
		_ = self.System().Exit(m.pid, actor.ErrNormal) // no actor: it has ended already
	}
}
