package room

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/internal/statestore"
)

// restoreBatch is how many rooms one goroutine restores.
const restoreBatch = 256

// Restore starts the rooms of LocalOptions.Store, and returns their ids. The supervisors must run.
// After StopAll the rooms stay suspended.
func (l *Local) Restore(ctx context.Context) ([]ID, error) {
	l.stopping.Lock()
	defer l.stopping.Unlock()
	if l.stopped.Load() {
		l.suspended.reserve(false)
		return nil, nil
	}
	return l.restoreAll(ctx)
}

// restoreAll is called with l.stopping held. After a failure the rooms stay suspended.
func (l *Local) restoreAll(ctx context.Context) ([]ID, error) {
	_ = l.store.Flush(ctx) // the store logs the cause, and no change that it lacks was acknowledged
	rooms, err := readRooms(l.store, func(r *StoredRoom) { l.endExpired(ctx, r) })
	if err != nil {
		return nil, err
	}
	rooms = slices.DeleteFunc(rooms, l.suspended.hasYielded)
	var all errgroup.Group
	all.SetLimit(2 * runtime.GOMAXPROCS(0))
	for batch := range slices.Chunk(rooms, restoreBatch) {
		all.Go(func() error {
			for _, r := range batch {
				err := errors.Join(ctx.Err(), l.restore(ctx, r))
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	ids := make([]ID, len(rooms))
	for i, r := range rooms {
		ids[i] = r.Config.RoomID
	}
	if err = all.Wait(); err == nil {
		l.suspended.clear()
	}
	return ids, err
}

func (l *Local) restore(ctx context.Context, r *StoredRoom) error {
	e := &entry{local: l, id: r.Config.RoomID, life: r.Life, restored: true}
	e.stored.Store(true)
	if !l.rooms.add(e) {
		l.yieldToNewRoom(e.id)
		return nil
	}
	l.count.Add(1)
	err := l.start(newcomer{entry: e, config: r.Config, stored: r})
	if err != nil || len(r.Peers)+len(r.Components) == 0 {
		return err
	}
	request := restoreMembers{peers: r.Peers}
	for _, c := range r.Components {
		add, err := l.checkStored(r.Config, c)
		request.components = append(request.components, checkedComponent{add, err})
	}
	_, err = l.call(ctx, e.actor(), request, nil)
	return err
}

// yieldToNewRoom handles an id that another node has created here before it was restored.
func (l *Local) yieldToNewRoom(id ID) {
	e, ok := l.rooms.get(id)
	if ok && !e.stored.Load() {
		e.log(slog.LevelWarn, "The stored room is dropped, because a new room with its id was created during the start")
		l.store.Drop(statestore.Rooms, string(id))
	}
}

// resume restores the rooms that StopAll has suspended on a node that stays up.
func (l *Local) resume() {
	l.stopping.Lock()
	defer l.stopping.Unlock()
	_, err := l.restoreAll(context.Background())
	if err != nil {
		l.logger.Error("cannot restore the persistent rooms after the drain; restart the node", "error", err)
	}
}

// restoreMembers is the request that completes a restored room.
type restoreMembers struct {
	peers      []StoredPeer
	components []checkedComponent
}

type checkedComponent struct {
	addComponent
	err error
}

// initStored is Init for a restored room. One with members stays invisible until it has them,
// because clients take "peer not found" for final.
func (r *roomActor) initStored(self *actor.Self, stored *StoredRoom) {
	r.state.retention = retention{until: stored.InvitedUntil, recreatable: !stored.Config.Persistent}
	r.state.tokens = stored.Tokens
	r.state.meeting = stored.Meeting
	r.state.attributes = stored.Attributes
	r.state.revoked = stored.Removals.Identities
	r.state.removedGuests = stored.Removals.Peers
	r.armRetention(self)
	r.armPeerless(self, orNow(stored.PeerlessSince))
	r.unsaved = unsaved{}
	if len(stored.Peers)+len(stored.Components) == 0 {
		r.entry.started(r.state.snapshot(), r.entry.local.quietEvents)
	}
}

func (r *roomActor) restoreMembers(self *actor.Self, m restoreMembers) error {
	for _, p := range m.peers {
		err := r.restorePeer(self, p)
		if err != nil {
			return err
		}
	}
	r.unsaved = unsaved{} // the file has all that
	l := r.entry.local
	r.entry.started(r.state.snapshot(), l.quietEvents)
	for _, p := range r.state.peers {
		l.quietEvents(PeerAdded{r.entry.id, p.ID, p.Identity})
	}
	for _, c := range m.components {
		if c.err == nil {
			_, c.err = r.addComponent(self, c.addComponent)
		}
		if c.err != nil {
			r.unsaved.components = true
			r.entry.log(slog.LevelError, "Component %q of type %s cannot start again: %v", c.id, c.config.Type, c.err)
			l.dispatch(ComponentCrashed{r.entry.id, c.id})
		}
	}
	return nil
}

func (r *roomActor) restorePeer(self *actor.Self, p StoredPeer) error {
	cfg := p.Config()
	m := newMember(r.entry, p.ID, cfg)
	m.signed = p.Signed
	m.keyed = p.Keyed
	m.tokens = p.Tokens
	m.subscribed = p.Subscribed
	m.rules.Muted = p.Muted
	m.latest = p.Session
	m.lostAt = p.LostAt
	if p.AwaySince.IsZero() { // the restart has ended its connection
		m.lostAt = time.Now()
	}
	err := r.startPeer(self, m)
	if err != nil {
		return err
	}
	peer := newPeer(p.ID, cfg)
	peer.Metadata = p.Shown
	peer.Waiting = m.marked(admit.MarkWaiting)
	r.state.add(peer, m)
	m.serial = p.Serial
	r.state.serial = p.Serial
	r.armPeer(self, m, orNow(p.AwaySince))
	return nil
}

func orNow(t time.Time) time.Time {
	if t.IsZero() {
		return time.Now()
	}
	return t
}

// suspends reports whether a room that ends for a reason stays in the state file.
func (e *entry) suspends(reason error) bool {
	return e.stored.Load() && (errors.Is(reason, actor.ErrShutdown) || errors.Is(reason, ErrDraining))
}

// suspendPeers is the end of a persistent room's peers when the node stops. Their clients reconnect.
func (r *roomActor) suspendPeers(self *actor.Self, reason error) {
	l := r.entry.local
	for len(r.state.peers) > 0 {
		m, p := r.state.members[0], *r.state.peers[0]
		if p.Status == Connected {
			l.dispatch(PeerDisconnected{r.entry.id, p.ID, p.Identity, EndReason(reason)})
		}
		r.removeTracks(0)
		r.state.remove(0)
		l.quietEvents(PeerDeleted{ID: r.entry.id, Peer: p.ID, Identity: p.Identity})
		m.report(EndReason(reason))
		m.release(closeRestart, reasonRestart)
		_ = self.System().Exit(m.pid, actor.ErrNormal) // no actor: it has ended already
	}
}
