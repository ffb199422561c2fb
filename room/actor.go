package room

import (
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/roomattr"
)

// roomActor is a room: it alone changes the room's state.
type roomActor struct {
	entry *entry
	state state
	purge purge // runs while nobody is connected

	stored         *StoredRoom // until Init, for a restored room
	unsaved        unsaved
	retentionArmed bool
}

// remove is the request to end a room. The actor sets done on the one it
// obeys, so that of several deletions at once one succeeds.
type remove struct{ done bool }

// reply is an answer of a room or a peer: other results of a call mean that it
// has ended.
type reply struct {
	value any
	err   error
}

func newRoomActor(n newcomer) actor.Behaviour {
	attributes := roomattr.Decode(n.config.Attributes)
	n.config.Attributes, n.config.Dialect = "", ""
	return &roomActor{entry: n.entry, state: state{id: n.entry.id, config: n.config, attributes: attributes}, stored: n.stored}
}

// Init publishes the room and arms the peerless purge.
func (r *roomActor) Init(self *actor.Self) error {
	if err := r.entry.bind(self.PID()); err != nil {
		return err
	}
	if r.stored != nil {
		r.initStored(self, r.stored)
		r.stored = nil
		return nil
	}
	r.entry.log(slog.LevelInfo, "Initialize room")
	r.armPeerless(self, time.Now())
	if r.state.config.Persistent {
		r.beginSaving()
	}
	r.save(self)
	r.entry.started(r.state.snapshot(), r.entry.local.events)
	return nil
}

// Handle obeys the service, the peers and the media. Unknown messages are
// ignored.
func (r *roomActor) Handle(self *actor.Self, msg any) error {
	switch m := msg.(type) {
	case *actor.Request:
		return r.handleRequest(self, m)
	case purgeDue:
		return r.handlePurge(m)
	case joined:
		r.peerJoined(m)
	case left:
		r.peerLeft(self, m)
	case replaced:
		r.peerReplaced(m)
	case peerEnded:
		r.peerEnded(self, m)
	case peerDue:
		r.peerDue(self, m)
	case componentSet:
		r.componentSet(m)
	case componentSaved:
		r.componentsChanged()
	case componentTold:
		r.componentTold(m)
	case componentEnded:
		r.componentEnded(m)
	case MediaEvent:
		r.media(self, m)
	case peerTouched:
		r.unsaved.peer(m.member)
	case retentionDue:
		r.retentionArmed = false
		r.unsaved.header = true
	}
	r.save(self)
	return nil
}

func (r *roomActor) handleRequest(self *actor.Self, req *actor.Request) error {
	var a reply
	switch m := req.Msg.(type) {
	case *remove:
		m.done = true
		return actor.ErrNormal // the end is the answer
	case addPeer:
		a.value, a.err = r.addPeer(self, m)
	case putPeer:
		a.err = r.putPeer(self, m)
	case deletePeer:
		a.value, a.err = r.deletePeer(self, m)
	case addComponent:
		a.value, a.err = r.addComponent(self, m)
	case suspendComponent:
		a.value, a.err = r.suspendComponent(self, m)
	case savedComponents:
		a.value = savedComponents{r.entry.snap.Load().header.Components, r.state.storedComponents()}
	case deleteComponent:
		a.err = r.deleteComponent(self, m)
	case subscribeComponent:
		a.err = r.subscribeComponent(m)
	case callComponent:
		a.err = r.callComponent(m)
	case interface{ apply(*roomActor) error }:
		a.err = m.apply(r)
	case Action:
		a.err = r.apply(self, m)
		if _, recreated := m.(Recreate); recreated && a.err == nil {
			r.restartTimers(self)
		}
	case restoreMembers:
		a.err = r.restoreMembers(self, m)
	case readTokenTimes:
		a.value = r.state.tokenTimes(m.peer)
	case findPeer:
		if a.value = r.state.member(m.id); a.value == (*member)(nil) {
			a.err = ErrPeerNotFound
		}
	default:
		req.Reply(nil, ErrUnsupported)
		return nil
	}
	r.save(self)
	req.Reply(a, nil)
	return nil
}

func (r *roomActor) handlePurge(due purgeDue) error {
	if !r.purge.latest(due.n) || !r.state.peerless() || r.state.peerlessTimeout() == nil {
		return nil
	}
	r.entry.log(slog.LevelInfo, "Removing room because it was peerless for %d seconds", *r.state.peerlessTimeout())
	return actor.ErrNormal
}

// publish makes the state visible.
func (r *roomActor) publish() { r.entry.snap.Store(r.state.snapshot()) }

// Terminate announces the end of every peer and of the room, before the id is
// free again.
func (r *roomActor) Terminate(self *actor.Self, reason error) {
	r.purge.disarm()
	r.endComponents(self, r.entry.suspends(reason))
	if r.entry.suspends(reason) {
		r.suspendPeers(self, reason)
	} else if r.entry.replaced.Load() { // their tokens may admit them to the newer room
		r.suspendPeers(self, actor.ErrShutdown)
	}
	for len(r.state.peers) > 0 {
		m := r.state.members[0]
		r.removeTracks(0)
		p := r.state.remove(0)
		deleted := PeerDeleted{ID: r.entry.id, Peer: p.ID, Identity: p.Identity, Revoked: r.revoke(p, m.tokens.Changed)}
		if p.Status == Connected {
			deleted.Reason = EndReason(reason)
		}
		r.entry.local.dispatch(deleted)
		m.report(EndReason(reason))
		m.release(closeNormal, reasonStopped)
		_ = self.System().Exit(m.pid, actor.ErrNormal) // no actor: it ended already
	}
	r.entry.end(reason)
}
