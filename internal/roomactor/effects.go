package roomactor

import (
	"cmp"
	"iter"
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// rule is a request that the room's record decides.
type rule func(*roomrecord.Edit) error

func (r *roomActor) begin() *roomrecord.Edit {
	return &roomrecord.Edit{Record: &r.record, Caller: roomrecord.Caller{
		Clock: &r.clock, Now: time.Now(), Lag: r.entry.local.store.Lag(), Since: r.since, Part: r.entry.isPart,
	}}
}

// edit runs a rule, and carries out its effects.
func (r *roomActor) edit(self *actor.Self, run rule) error {
	e := r.begin()
	err := run(e)
	return cmp.Or(r.carryOut(self, e), err)
}

// carryOut publishes a change before it dispatches its events, and those before it closes a websocket.
// It fails if the room has ended before a new peer was shown.
func (r *roomActor) carryOut(self *actor.Self, e *roomrecord.Edit) error {
	for _, line := range e.Effects.Log {
		r.entry.logLine(line)
	}
	if r.plan(self, e.Effects); len(e.Effects.Updates) == 0 {
		return nil
	}
	gone, err := r.updateMembers(e)
	r.publishLives()
	r.passOnEnd(e.Effects.Updates)
	r.entry.snap.Store(r.snapshot())
	r.entry.local.waiters.Wake(r.entry.id)
	for event := range events(e.Effects) {
		if added, ok := event.(room.PeerAdded); !ok || r.members.shows(added.Peer) {
			r.logEvent(event)
			r.entry.local.dispatch(event)
		}
	}
	for _, peer := range gone {
		r.dismiss(self, peer)
	}
	for event := range events(e.Effects) {
		r.closeIfEnded(self, event)
	}
	return err
}

// events yields those of the peers and components.
func events(fx roomrecord.Effects) iter.Seq[room.Event] {
	return func(yield func(room.Event) bool) {
		for _, n := range fx.Notifications {
			switch n.Event.(type) {
			case room.RoomCreated, room.RoomDeleted, room.RoomCrashed:
			default:
				if n.To&roomrecord.Listeners != 0 && !yield(n.Event) {
					return
				}
			}
		}
	}
}

func (r *roomActor) logEvent(event room.Event) {
	switch e := event.(type) {
	case room.PeerAdded:
		r.entry.logPeer(slog.LevelInfo, e.Peer, "Added peer %q", e.Peer)
	case room.PeerConnected:
		r.entry.logPeer(slog.LevelInfo, e.Peer, "Peer %q connected", e.Peer)
	case room.PeerDeleted:
		r.entry.logPeer(slog.LevelInfo, e.Peer, "Removed peer %q from room %q", e.Peer, string(e.ID))
	}
}

// plan notes what the end of the message has to save, and when the record wants its next Tick.
func (r *roomActor) plan(self *actor.Self, fx roomrecord.Effects) {
	if r.entry.isPart { // the replica has the timers and the disk
		return
	}
	r.unsaved.Peers, r.unsaved.Unsaved = append(r.unsaved.Peers, fx.Peers...), r.unsaved.Unsaved || fx.Unsaved
	r.timer.set(self, fx.Wake)
}

// tickDue is the message of a room's timer. One that comes early or twice does no harm.
type tickDue struct{}

// timer is the only one of a room, set to the earliest of its deadlines.
type timer struct {
	at     time.Time
	cancel func() // nil: it is not set
}

func (t *timer) set(self *actor.Self, at time.Time) {
	if at.IsZero() || t.cancel != nil && !at.Before(t.at) {
		return
	}
	t.stop()
	t.at, t.cancel = at, self.SendAfter(time.Until(at), tickDue{})
}

func (t *timer) stop() {
	if t.cancel != nil {
		t.cancel()
		t.cancel = nil
	}
}

// tick reports whether the room's time is up.
func (r *roomActor) tick(self *actor.Self) (due bool) {
	r.timer.stop()
	e := r.begin()
	due = e.Tick()
	// An earlier copy of the state file must not bring a stream key back if this node later spans rooms.
	e.Forget(func(p *roomrecord.PeerState) bool { return p.Keyed && r.entry.stored.Load() }, func(*roomrecord.PeerState) bool { return false })
	_ = r.carryOut(self, e) // it adds no peer
	if f := r.entry.local.timedOut.Load(); due && f != nil && !r.record.Implicit() {
		(*f)(r.entry.id)
	}
	return due
}
