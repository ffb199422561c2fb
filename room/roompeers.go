package room

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/internal/roomattr"
)

// Requests of the service to a room.
type (
	addPeer struct {
		id     string
		config PeerConfig
	}
	deletePeer struct{ id, reason string }
	findPeer   struct{ id string }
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
	// peerDue is a peer's purge timer: arming number n.
	peerDue struct {
		member *member
		n      uint64
	}
)

func (r *roomActor) addPeer(self *actor.Self, m addPeer) (any, error) {
	if life := m.config.Life; life != 0 && life != r.entry.life {
		return nil, ErrNotFound
	}
	now := time.Now().UnixMicro()
	if m.config.Entry.Returning && r.state.meeting.Knows(m.id, now) {
		m.config.Step = admit.Connect
	}
	if p, known, err := r.readmit(self, m.config); known {
		return p, err
	}
	decision := r.state.meeting.Enter(m.config.Arrival(m.id), r.state.participants, now)
	if decision.Err != nil {
		r.changeMeeting(decision.Change)
		return nil, decision.Err
	}
	verdict, away := r.state.places(m.config.Identity).Decide(m.config.Step, m.config.Invited, MaxInvitedAway)
	if decision.Deferred {
		verdict = admit.Defer
	}
	switch verdict {
	case admit.Refuse:
		r.entry.log(slog.LevelWarn, "Unable to add peer: Reached %s peers limit", PeerWebRTC)
		return nil, ErrPeerLimit
	case admit.Defer:
		return Peer{ID: m.id, Type: PeerWebRTC, Status: Disconnected, Permissions: m.config.Permissions}, nil
	case admit.Replace:
		r.entry.logPeer(slog.LevelInfo, away.id, "Removing invited peer because it is disconnected and another one comes")
		r.dropPeer(self, away, false, "")
	case admit.Add:
	}
	id := m.id
	mem := newMember(r.entry, id, m.config)
	mem.rules.Muted = decision.Marks
	mem.tokens.Add(m.config, Peer{}, time.Now())
	r.state.noteAdmission(mem, m.config)
	if err := r.startPeer(self, mem); err != nil {
		return nil, err
	}
	p := newPeer(id, m.config)
	p.Waiting = mem.marked(admit.MarkWaiting)
	r.changeMeeting(decision.Change)
	r.state.serial++
	mem.serial = r.state.serial
	r.state.add(p, mem)
	r.publish()
	r.entry.logPeer(slog.LevelInfo, id, "Added peer %q", id)
	r.entry.local.dispatch(PeerAdded{r.entry.id, id, p.Identity})
	r.armPeer(self, mem, time.Now())
	r.restartPeerless(self, p)
	return p, nil
}

func newPeer(id string, cfg PeerConfig) Peer {
	return Peer{
		ID: id, Type: PeerType(cfg.Identity), Status: Disconnected, Metadata: cfg.Metadata,
		Permissions: cfg.Permissions, Identity: cfg.Identity, Subscriptions: cfg.Subscriptions,
	}
}

// startPeer starts the actor and watches it.
func (r *roomActor) startPeer(self *actor.Self, m *member) error {
	m.rules.RoomAttributes = r.state.attributes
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

// removePeer takes a peer out with its tracks; the caller dispatches what
// follows. It reports false when it is not there (any more).
func (r *roomActor) removePeer(m *member) (Peer, bool) {
	i := r.state.index(m)
	if i < 0 {
		return Peer{}, false
	}
	r.removeTracks(i)
	p := r.state.remove(i)
	r.unsaved.peer(m)
	r.unsaved.removals = true
	r.publish()
	return p, true
}

func (r *roomActor) removeTracks(i int) {
	p := r.state.edit(i)
	tracks := p.Tracks
	p.Tracks = nil
	for _, t := range tracks {
		r.entry.local.dispatch(TrackRemoved{r.entry.id, Endpoint{Peer: p.ID}, t})
	}
}

func (r *roomActor) deletePeer(self *actor.Self, m deletePeer) (any, error) {
	mem := r.state.member(m.id)
	if mem == nil {
		return nil, ErrPeerNotFound
	}
	r.dropPeer(self, mem, true, m.reason)
	return nil, nil
}

// dropPeer removes a peer on purpose, with a reason for its client or "". requested says
// that the backend has asked for it, and not a timeout.
func (r *roomActor) dropPeer(self *actor.Self, m *member, requested bool, reason string) {
	p, ok := r.removePeer(m)
	if !ok {
		return
	}
	revoked := m.tokens.Changed
	if requested {
		revoked = m.tokens.Removed(time.Now())
		r.state.noteRemoval(m)
	} else if !p.Waiting {
		r.changeMeeting(r.state.meeting.Remember(admit.VisitorID(p.ID, p.Identity.Subject), time.Now().UnixMicro()))
	}
	if requested && p.Status == Connected {
		r.entry.local.dispatch(PeerDisconnected{r.entry.id, p.ID, p.Identity, Removed})
	}
	r.entry.logPeer(slog.LevelInfo, p.ID, "Removed peer %q from room %q", p.ID, string(r.entry.id))
	r.entry.local.dispatch(PeerDeleted{ID: r.entry.id, Peer: p.ID, Identity: p.Identity, Revoked: r.revoke(p, revoked), Requested: requested})
	m.report(Removed)
	m.release(closeNormal, removalText(reason))
	_ = self.System().Exit(m.pid, actor.ErrNormal) // no actor: it crashed just now, peerEnded finds no peer
	r.restartPeerless(self, p)
}

func (r *roomActor) peerJoined(m joined) {
	i := r.state.index(m.member)
	if i < 0 {
		m.request.Reply(reply{err: ErrPeerNotFound}, nil)
		return
	}
	m.member.heldUntil = time.Time{}
	m.member.leftOver = false
	r.unsaved.peer(m.member)
	p := r.state.edit(i)
	if p.Status != Connected { // else it has changed sockets
		p.Status = Connected
		r.state.timers[i].disarm()
		r.publish()
		r.entry.logPeer(slog.LevelInfo, p.ID, "Peer %q connected", p.ID)
		r.entry.local.dispatch(PeerConnected{r.entry.id, p.ID, p.Identity})
	}
	if !r.entry.isPart {
		r.changeAttributes(roomattr.OnConnect(r.state.attributes, p.Identity))
	}
	if !m.taken.CompareAndSwap(false, true) {
		m.session.Gone(ConnectionLost) // who asked waits no longer
	}
	m.request.Reply(reply{value: m.session}, nil)
}

func (r *roomActor) peerLeft(self *actor.Self, m left) {
	i := r.state.index(m.member)
	if i < 0 || r.state.peers[i].Status != Connected {
		return
	}
	p := r.state.edit(i)
	p.Status = Disconnected
	r.entry.local.dispatch(PeerDisconnected{r.entry.id, p.ID, p.Identity, m.reason})
	r.removeTracks(i)
	r.publish()
	r.armPeer(self, m.member, time.Now())
	r.restartPeerless(self, *r.state.peers[i])
}

// peerReplaced: the client publishes its tracks anew.
func (r *roomActor) peerReplaced(m replaced) {
	i := r.state.index(m.member)
	if i < 0 {
		return
	}
	r.entry.logPeer(slog.LevelInfo, m.member.id, "Peer %q has come back by another socket; its old one does not answer", m.member.id)
	if !m.keepsTracks {
		r.removeTracks(i)
		r.publish()
	}
}

// peerEnded: whoever removes a peer on purpose takes it out first, so one that
// is still here crashed.
func (r *roomActor) peerEnded(self *actor.Self, m peerEnded) {
	p, ok := r.removePeer(m.member)
	if !ok {
		return
	}
	r.entry.logPeer(slog.LevelError, p.ID, "Peer %q crashed: %v", p.ID, m.reason)
	r.revoke(p, m.member.tokens.Changed)
	r.entry.local.dispatch(PeerCrashed{r.entry.id, p.ID, knownReason(m.reason), p.Identity})
	r.restartPeerless(self, p)
}

func (r *roomActor) peerDue(self *actor.Self, m peerDue) {
	i := r.state.index(m.member)
	if i < 0 || r.state.peers[i].Status == Connected || !r.state.timers[i].latest(m.n) {
		return
	}
	r.entry.logPeer(slog.LevelInfo, m.member.id, "Removing peer because it was disconnected for %d seconds",
		*AwayLimit(r.state.config, m.member.invited))
	r.dropPeer(self, m.member, false, "")
}

// armPeer notes since when a peer is disconnected, and starts its purge timer again if it has one.
func (r *roomActor) armPeer(self *actor.Self, m *member, since time.Time) {
	m.awaySince = since
	r.unsaved.peer(m)
	seconds := AwayLimit(r.state.config, m.invited)
	i := r.state.index(m)
	if seconds == nil || i < 0 {
		return
	}
	r.state.timers[i].arm(*seconds, since, func(d time.Duration, n uint64) func() { return self.SendAfter(d, peerDue{m, n}) })
}

// restartPeerless follows the arrival or the departure of a peer.
func (r *roomActor) restartPeerless(self *actor.Self, p Peer) {
	if roomattr.RestartsTimeout(r.state.attributes, p.Identity, p.Status != Connected && r.state.find(p.ID) < 0) {
		r.armPeerless(self, time.Now())
	}
}

// armPeerless starts the room's purge timer anew if it has one and nobody is
// connected.
func (r *roomActor) armPeerless(self *actor.Self, since time.Time) {
	if t := r.state.peerlessTimeout(); t != nil && !r.entry.isPart && r.state.peerless() {
		r.unsaved.header = true
		r.purge.arm(*t, since, func(d time.Duration, n uint64) func() { return self.SendAfter(d, purgeDue{n}) })
	}
}
