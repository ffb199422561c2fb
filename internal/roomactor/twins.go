package roomactor

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rooms/roomstore"
)

// Handover returns the action with which a newer room of another node takes over the peers and links of a
// room, before that yields. It is nil for a suspended room whose invitations have expired. ErrNotFound.
func (l *Local) Handover(ctx context.Context, h Holding) (room.Action, error) {
	if !h.Suspended {
		exported := make(chan map[string][]byte, 1)
		_, err := l.ask(ctx, h.ID, rule(func(e *roomrecord.Edit) error {
			exported <- e.Export()
			return nil
		}))
		if err != nil {
			return nil, err
		}
		return room.Absorb{Records: <-exported}, nil
	}
	_ = l.store.Flush(ctx) // as in restoreAll
	records, err := l.disk().Records(h.ID)
	if err != nil || len(records) == 0 {
		return nil, err
	}
	stored, err := roomrecord.Decode(h.ID, records)
	if err != nil || !stored.Persistent(l.store.ExpiryTime()) {
		return nil, err
	}
	return room.Absorb{Records: records}, nil
}

func (r *roomActor) absorb(self *actor.Self, a room.Absorb) error {
	l := r.entry.local
	if l.stopped.Load() { // StopAll has decided which rooms it keeps
		return room.ErrUnreachable
	}
	records, err := r.withoutDeleted(a.Records)
	if records == nil {
		return err
	}
	a.Records = records
	err = r.editOptions(self, func(e *roomrecord.Edit) error {
		if earlier, found := l.disk().Ended(r.entry.id); found { // the older room may be a copy of that one
			e.Follow(earlier)
		}
		return e.Do(a)
	})
	l.webhookChanged(r.entry.id, r.record.Config().Webhook())
	return err
}

// Deletions is what a cluster has recorded of deleted rooms and members, with times in Unix microseconds.
// Its methods must not block.
type Deletions interface {
	// Deleted is the time of the last deletion of a member, or of the room if member is empty. It is 0 for none.
	Deleted(id room.ID, member string) int64
	// CompleteSince is the time before which deletions may be missing. It is 0 if any may be.
	CompleteSince() int64
}

// SetDeletions keeps a room from taking over what was deleted of an older room with its id. If d learns
// of a room's deletion only later, call apply, which ends what the newer room has taken over.
func (l *Local) SetDeletions(d Deletions) (apply func(context.Context, room.ID) error) {
	l.deletions.Store(&d)
	return func(ctx context.Context, id room.ID) error {
		l.stopping.Lock() // a room that is restored afterwards reads d itself
		defer l.stopping.Unlock()
		_, err := l.ask(ctx, id, endDeleted(d))
		if errors.Is(err, room.ErrNotFound) || errors.Is(err, room.ErrSuspended) {
			return nil
		}
		return err
	}
}

func endDeleted(d Deletions) rule {
	return func(e *roomrecord.Edit) error {
		roomrecord.EndAbsorbed(e, d.Deleted(e.ID, ""))
		return nil
	}
}

// withoutDeleted returns what this room may take over of an older one, or nil. It runs in the room's actor,
// so that no deletion can finish between the check and the merge.
func (r *roomActor) withoutDeleted(records map[string][]byte) (map[string][]byte, error) {
	id, set := r.entry.id, r.entry.local.deletions.Load()
	if set == nil {
		return records, nil
	}
	deletions := *set
	older, err := roomrecord.Decode(id, records)
	// A second copy of an absorbed room, as from a backup, has the peers that were deleted since the merge.
	if err != nil || deletions.Deleted(id, "") > older.Life.At.Time || r.record.Continues(older.Life.At.Time) {
		return nil, err
	}
	if since := deletions.CompleteSince(); since == 0 || since > r.entry.life {
		r.entry.log(slog.LevelWarn, "The links of an older room with this id end, because this node cannot tell whether that room was deleted")
		return nil, nil
	}
	records = maps.Clone(records)
	for _, member := range older.Members() {
		at := deletions.Deleted(id, member)
		if at == 0 {
			continue
		}
		changes, err := roomstore.Removal(id, records, member, time.UnixMicro(at))
		if err != nil {
			return nil, err
		}
		maps.Copy(records, changes)
	}
	maps.DeleteFunc(records, func(_ string, value []byte) bool { return value == nil })
	return records, nil
}

// OnTimeout sets a function that a room calls before a timeout ends it, unless the backend has not chosen
// that timeout. It must not block.
func (l *Local) OnTimeout(f func(room.ID)) { l.timedOut.Store(&f) }
