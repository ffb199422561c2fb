package roomactor

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// restoreBatch is how many rooms one goroutine restores.
const restoreBatch = 256

// Restore logs each room with largeRoom peers, and its count after every progressRooms rooms.
const largeRoom, progressRooms = 10_000, 10_000

// Restore starts the rooms of LocalOptions.Store, and returns their ids. The supervisors must run.
// After StopAll the rooms stay suspended. After Hold it starts only the rooms that are still held.
func (l *Local) Restore(ctx context.Context) ([]room.ID, error) {
	l.stopping.Lock()
	defer l.stopping.Unlock()
	if l.stopped.Load() {
		l.suspended.reserve(false)
		return nil, nil
	}
	return l.restoreAll(ctx, l.suspended.awaitsRestore)
}

// restoreAll is called with l.stopping held. After a failure the rooms stay suspended.
func (l *Local) restoreAll(ctx context.Context, wanted func(room.ID) bool) ([]room.ID, error) {
	_ = l.store.Flush(ctx) // the store logs the cause, and no change that it lacks was acknowledged
	disk := l.disk()
	disk.Failed = l.suspended.fail
	rooms, err := disk.LocalAmong(wanted)
	if err != nil {
		return nil, err
	}
	rooms = slices.DeleteFunc(rooms, func(r *roomrecord.Stored) (over bool) {
		_ = run.Item("stored room", string(r.ID), func() { over = l.endIfExpired(ctx, r) || l.suspended.hasYielded(r) })
		return over
	})
	var all run.Parallel
	var done atomic.Int64
	all.SetLimit(2 * runtime.GOMAXPROCS(0))
	for batch := range slices.Chunk(rooms, restoreBatch) {
		all.Go(func() error {
			for _, r := range batch {
				err := errors.Join(ctx.Err(), l.restoreOwned(ctx, r))
				if err != nil {
					return err
				}
				if n := done.Add(1); n%progressRooms == 0 {
					l.logger.Info("Restoring persistent rooms", "restored", n, "rooms", len(rooms))
				}
			}
			return nil
		})
	}
	if err = all.Wait(); err == nil {
		l.suspended.clear()
	}
	ids := make([]room.ID, 0, len(rooms))
	for _, r := range rooms {
		if !l.suspended.hasFailed(r.ID) {
			ids = append(ids, r.ID)
		}
	}
	return ids, err
}

// restoreOwned is restore, but a panic fails only this room. The room stays stored, and suspended
// until it is deleted or the node restarts.
func (l *Local) restoreOwned(ctx context.Context, r *roomrecord.Stored) (err error) {
	panicked := run.Item("stored room", string(r.ID), func() { err = l.restore(ctx, r) })
	_, actorPanicked := errors.AsType[*actor.PanicError](err)
	if panicked == nil && !actorPanicked {
		return err
	}

	l.suspended.fail(r.ID)
	if e, ok := l.rooms.get(r.ID); ok && e.restored {
		_ = run.Item("stored room", string(r.ID), func() { e.end(cmp.Or(panicked, err)) })
	}

	return nil
}

func (l *Local) restore(ctx context.Context, r *roomrecord.Stored) error {
	e := &entry{local: l, id: r.ID, life: r.Life.At.Time, restored: true}
	e.header.Store(new(r.Header))
	e.stored.Store(true)
	if !l.rooms.add(e) {
		l.yieldToNewRoom(e.id)
		return nil
	}
	l.count.Add(1)
	if len(r.Peers) >= largeRoom {
		e.log(slog.LevelInfo, "Restoring a room with %d stored peers; delete those that will not return to shorten the start", len(r.Peers))
	}
	hasMembers, components := len(r.Members()) > 0, r.Running()
	err := l.start(newcomer{entry: e, stored: r})
	if err != nil || !hasMembers {
		return err
	}
	var request restoreMembers
	for _, c := range components.List {
		if !components.Continues { // under the same id, it would overwrite the finished recording
			c.ID = string(room.NewID())
		}
		add, err := l.checkStored(r.Config(), c.StoredComponent)
		request = append(request, checkedComponent{add, err})
	}
	_, err = l.callWithoutLimit(ctx, e.actor(), request, nil) // its time grows with the room
	if err == nil && e.restoring.Load() {                     // the actor has crashed
		l.suspended.fail(r.ID)
	}
	return err
}

// endIfExpired ends a stored room whose last invitation has expired while it was suspended. If the
// suspension was not reported, the room is restored and deleted, so that it has the events of any deletion.
func (l *Local) endIfExpired(ctx context.Context, r *roomrecord.Stored) bool {
	if r.Persistent(l.store.ExpiryTime()) {
		return false
	}
	if !l.suspendedQuietly(r.ID) || !r.Visible() {
		l.endStored(r.Header)
		return true
	}
	r.Components.Value.List = nil
	err := l.restore(ctx, r)
	if err == nil {
		err = l.delete(ctx, r.ID)
	}
	if err != nil {
		l.logger.Warn("cannot delete a room that is no longer persistent", "room_id", r.ID, "error", err)
	}
	return true
}

// yieldToNewRoom handles an id that another node has created here before it was restored.
func (l *Local) yieldToNewRoom(id room.ID) {
	e, ok := l.rooms.get(id)
	if ok && !e.stored.Load() {
		e.log(slog.LevelWarn, "The stored room is dropped, because a new room with its id was created during the start")
		l.disk().Replace(id, nil)
	}
}

// resume restores the rooms that StopAll has suspended on a node that stays up.
func (l *Local) resume() {
	l.stopping.Lock()
	defer l.stopping.Unlock()
	_, err := l.restoreAll(context.Background(), func(room.ID) bool { return true })
	if err != nil {
		l.logger.Error("cannot restore the persistent rooms after the drain; restart the node", "error", err)
	}
}

// suspends reports whether a room that ends for a reason stays in the state file.
func (e *entry) suspends(reason error) bool {
	return e.stored.Load() && (errors.Is(reason, actor.ErrShutdown) || errors.Is(reason, room.ErrDraining))
}

// restoreMembers is the request that completes a restored room.
type restoreMembers []checkedComponent

type checkedComponent struct {
	addComponent
	err error
}

func (r *roomActor) restore(self *actor.Self, components restoreMembers) error {
	r.entry.restoring.Store(true)
	err := r.restoreStored(self, components)
	r.entry.restoring.Store(false) // not deferred: a panic leaves it set

	return err
}

func (r *roomActor) restoreStored(self *actor.Self, components restoreMembers) error {
	e, stored, l := r.begin(), *r.stored, r.entry.local
	r.stored, stored.Components = nil, roomrecord.Register[roomrecord.Components]{} // they are recorded when they run
	e.Restore(&stored)
	r.since = e.Stamp().Time
	if _, err := r.updateMembers(e); err != nil {
		return err
	}
	r.timer.set(self, e.Effects.Wake)
	r.publishLives()
	r.entry.started(r.snapshot(), l.quietEvents)
	for event := range events(e.Effects) {
		l.quietEvents(event)
	}
	for _, c := range components {
		if c.err == nil {
			_, c.err = r.addComponent(self, c.addComponent)
		}
		if c.err != nil {
			r.unsaved.Unsaved = true
			r.entry.log(slog.LevelError, "Component %q of type %s cannot start again: %v", c.id, c.config.Type, c.err)
			l.dispatch(room.ComponentCrashed{ID: r.entry.id, Component: c.id})
		}
	}
	if d := l.deletions.Load(); d != nil {
		return r.edit(self, endDeleted(*d))
	}
	return nil
}

// suspendPeers is the end of a persistent room's peers when the node stops. Their clients reconnect.
func (r *roomActor) suspendPeers(self *actor.Self, reason error) {
	e := r.begin()
	e.Suspend()
	r.unsaved.Peers, r.unsaved.Unsaved = append(r.unsaved.Peers, e.Effects.Peers...), r.unsaved.Unsaved || e.Effects.Unsaved

	all := r.members.shown.byAge.freeze()
	for p := range all.from(0) {
		m := r.members.byID[p.ID]
		if m != nil {
			r.observe(self, m, room.PeerDisconnected{Reason: room.EndReason(reason)})
		}
		r.entry.local.quietEvents(room.PeerDeleted{ID: r.entry.id, Peer: p.ID, Identity: p.Identity})
		if m != nil {
			m.stop(self, room.EndReason(reason), closeRestart, reasonRestart)
		}
	}
}
