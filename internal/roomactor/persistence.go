package roomactor

import (
	"context"
	"log/slog"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rooms/roomstore"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// A room is persistent if its Config says so, or implicitly while an invitation or a stream key for it
// is valid. A persistent room returns after a restart.

// AwaitStored returns the result of a request once the room's changes are on disk, and otherwise
// ErrNotStored. That includes a refusal: the retry of a deletion gets "not found", which clients take
// for success. It does not wait for a room that is not persistent.
func AwaitStored(ctx context.Context, store *statestore.Store, table statestore.Table, id room.ID, result error) error {
	err := store.Await(ctx, table, string(id))
	if err != nil {
		return NotStored(err)
	}
	return result
}

// NotStored turns a statestore.ErrNotStored into ErrNotStored, with the same cause.
func NotStored(err error) error {
	return reason.Errorf(room.ErrNotStored, "%s", reason.For(err, statestore.ErrNotStored))
}

func (l *Local) acknowledge(ctx context.Context, id room.ID, result error) error {
	return AwaitStored(ctx, l.store, statestore.Records, id, result)
}

// change is ask for a request that changes what is stored of a room. With ErrNotStored it also
// returns the room's result.
func (l *Local) change(ctx context.Context, id room.ID, msg any) (any, error) {
	v, err := l.ask(ctx, id, msg)
	return v, l.acknowledge(ctx, id, err)
}

// recreate also has the room's components yield to those that the backend adds again.
func (r *roomActor) recreate(self *actor.Self, a room.Recreate) error {
	err := r.editOptions(self, func(e *roomrecord.Edit) error { return e.Do(a) })
	if err != nil {
		return err
	}
	if !r.entry.isPart {
		r.entry.local.webhookChanged(r.entry.id, r.record.Config().Webhook())
	}
	for _, c := range r.components {
		c.properties = asReplaceable(c.properties)
	}
	r.recordComponents(self)
	return nil
}

// save queues the changes of one message together. It comes before the message's reply, so that the
// caller can wait for them. It reports false if a stop has suspended the room before it could queue them.
func (r *roomActor) save() (queued bool) {
	queued = r.queueChanges()
	if r.departures > 0 {
		r.entry.countPeers(-r.departures)
		r.departures = 0
	}
	return queued
}

func (r *roomActor) queueChanges() bool {
	e, entry := r.begin(), r.entry
	e.Effects, r.unsaved = r.unsaved, roomrecord.Effects{}
	if entry.local.store == nil || entry.isPart || !e.Visible() {
		return true
	}
	switch persistent := e.Persistent(e.ExpiryTime()); {
	case persistent && e.Effects.Unsaved:
		if !e.Saved() {
			if earlier, found := entry.local.disk().Ended(entry.id); found {
				e.Follow(earlier)
			}
		}
		entry.header.Store(new(e.Header))
		entry.stored.Store(true)
		return entry.whileRunning(func() { e.Save(entry.local.disk()) })
	case !persistent && entry.stored.Swap(false):
		entry.log(slog.LevelInfo, "The room is no longer stored, because all that was issued for it has expired")
		entry.whileRunning(func() { entry.local.endStored(e.Header) })
		e.Unsave()
	}
	return true
}

// whileRunning writes nothing after the room's end, because the id may belong to a new room by then.
// It reports whether it has written.
func (e *entry) whileRunning(write func()) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.ended {
		write()
	}
	return !e.ended
}

func (l *Local) disk() roomstore.Rooms { return roomstore.Rooms{Store: l.store} }

// dropStored leaves no tombstone of a replaced room, because the room that continues may have the same life.
func (l *Local) dropStored(h roomrecord.Header, replaced bool) {
	if replaced {
		l.disk().Replace(h.ID, nil)
	} else {
		l.endStored(h)
	}
}

// endStored replaces a room in the state file by its tombstone.
func (l *Local) endStored(h roomrecord.Header) {
	l.disk().End(h, l.store.ExpiryTime())
	if l.tombstones.Add(1)%roomstore.PrunePeriod != 0 {
		return
	}
	if err := l.disk().Prune(l.store.ExpiryTime(), roomrecord.MaxTombstones); err != nil {
		l.logger.Error("cannot drop the oldest tombstones of rooms", "error", err)
	}
}
