package roomactor

import (
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// roomActor is a room. Its record has the rules, and the actor carries out their effects: it runs the
// peers and components, dispatches the events, and writes to the state file.
type roomActor struct {
	entry      *entry
	record     roomrecord.Record
	clock      roomrecord.Clock
	since      int64 // see roomrecord.Caller
	members    members
	components []*seated // in the order of their creation
	unsaved    roomrecord.Effects
	departures int // peers that entry.peers counts until their removal is saved
	timer      timer
	config     *room.Config       // until Init, for a new room
	stored     *roomrecord.Stored // until it is restored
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
	r := &roomActor{entry: n.entry, config: &n.config, stored: n.stored}
	r.record.ID, r.clock = n.entry.id, roomrecord.Clock{Node: roomrecord.Local, Time: n.entry.life}
	return r
}

// Init publishes the room. A restored one with members stays invisible until it has them, because
// clients take "peer not found" for final.
func (r *roomActor) Init(self *actor.Self) error {
	if err := r.entry.bind(self.PID()); err != nil {
		return err
	}
	cfg := *r.config
	if r.config = nil; r.stored != nil {
		if len(r.stored.Members()) > 0 {
			return nil
		}
		return r.restore(self, nil)
	}
	r.entry.log(slog.LevelInfo, "Initialize room")
	e := r.begin()
	if err := e.Create(cfg, roomrecord.Stamp{Time: r.entry.life, Node: roomrecord.Local}); err != nil {
		return err
	}
	r.plan(self, e.Effects)
	r.save()
	r.entry.started(r.snapshot(), r.entry.local.events)
	return nil
}

// Handle obeys the service, the peers and the media. Unknown messages are
// ignored.
func (r *roomActor) Handle(self *actor.Self, msg any) error {
	switch m := msg.(type) {
	case *actor.Request:
		return r.handleRequest(self, m)
	case tickDue:
		if r.tick(self) {
			return actor.ErrNormal
		}
	case joined:
		r.peerJoined(self, m)
	case sessionChanged:
		r.sessionChanged(self, m)
	case left:
		r.observe(self, m.member, room.PeerDisconnected{Reason: m.reason})
	case replaced:
		r.peerReplaced(self, m)
	case peerIdle:
		r.peerIdle(self, m.member)
	case peerEnded:
		r.peerEnded(self, m)
	case componentSet:
		r.componentSet(self, m)
	case componentSaved:
		r.componentsChanged(self)
	case componentTold:
		r.componentTold(m)
	case componentEnded:
		r.componentEnded(self, m)
	case MediaEvent:
		r.media(self, m)
	}
	r.save()
	return nil
}

func (r *roomActor) handleRequest(self *actor.Self, req *actor.Request) error {
	var a reply
	switch m := req.Msg.(type) {
	case *remove:
		m.done = true
		return actor.ErrNormal // the end is the answer
	case rule:
		a.err = r.edit(self, m)
	case room.Action:
		a.err = r.act(self, m)
	case addComponent:
		a.value, a.err = r.addComponent(self, m)
	case suspendComponent:
		a.value, a.err = r.suspendComponent(self, m)
	case savedComponents:
		a.value = savedComponents{r.entry.snap.Load().header.Components, r.storedComponents()}
	case deleteComponent:
		a.err = r.deleteComponent(self, m)
	case subscribeComponent:
		a.err = r.subscribeComponent(self, m)
	case callComponent:
		a.err = r.callComponent(m)
	case restoreMembers:
		a.err = r.restore(self, m)
	case listAway:
		a.value = r.record.Passes().Away(m.name, time.Now())
	case findPeer:
		a.value, a.err = r.findPeer(self, m)
	default:
		req.Reply(nil, room.ErrUnsupported)
		return nil
	}
	if !r.save() && a.err == nil { // the caller must not acknowledge a change that the next start lacks
		a = reply{err: room.ErrSuspended}
	}
	req.Reply(a, nil)
	return nil
}

// Terminate announces the end of every peer and of the room, before the id is
// free again.
func (r *roomActor) Terminate(self *actor.Self, reason error) {
	defer r.timer.stop()
	if r.entry.suspends(reason) {
		r.endComponents(self, true, func() {})
		r.releasePeers(self, reason)
		r.save()
	} else {
		// Components can take seconds, in which another node may begin the id's next room. Its chat and data must find no peer here.
		r.endComponents(self, false, func() { r.releasePeers(self, reason) })
	}
	r.entry.end(reason)
}

func (r *roomActor) releasePeers(self *actor.Self, reason error) {
	switch {
	case r.members.shown.byAge.size == 0:
	case r.entry.suspends(reason):
		r.suspendPeers(self, reason)
	case r.entry.replaced.Load(): // their tokens may admit them to the newer room
		r.suspendPeers(self, actor.ErrShutdown)
	default:
		r.endPeers(self, room.EndReason(reason))
	}
}

// endPeers leaves the event of the room's own end to its entry, which also reports a killed actor.
func (r *roomActor) endPeers(self *actor.Self, reason room.Disconnect) {
	e := r.begin()
	e.End(reason)
	for event := range events(e.Effects) {
		r.entry.local.dispatch(event)
	}
	for _, m := range r.members.byID {
		m.stop(self, reason, closeNormal, reasonStopped)
	}
}
