package room

import (
	"context"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/roomrecord"
	roomtype "github.com/fjord-media/fjord/internal/roomtype"
)

// Handover returns the action with which a newer room of another node takes over the peers and links of a
// room, before that yields. It is nil for a suspended room whose invitations have expired. ErrNotFound.
func (l *Local) Handover(ctx context.Context, h Holding) (Action, error) {
	if !h.Suspended {
		exported := make(chan map[string][]byte, 1)
		_, err := l.ask(ctx, h.ID, rule(func(e *roomrecord.Edit) error {
			exported <- e.Export()
			return nil
		}))
		if err != nil {
			return nil, err
		}
		return roomtype.Absorb{Records: <-exported}, nil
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
	return roomtype.Absorb{Records: records}, nil
}

func (r *roomActor) absorb(self *actor.Self, a roomtype.Absorb) error {
	l := r.entry.local
	if l.stopped.Load() { // StopAll has decided which rooms it keeps
		return ErrUnreachable
	}
	err := r.edit(self, func(e *roomrecord.Edit) error {
		if earlier, found := l.disk().Ended(r.entry.id); found { // the older room may be a copy of that one
			e.Follow(earlier)
		}
		e.MediaStarted = r.entry.startedMedia() != nil
		return e.Do(a)
	})
	l.webhookChanged(r.entry.id, r.record.Config().Webhook())
	return err
}

// OnTimeout sets a function that a room calls before a timeout ends it, unless the backend has not chosen
// that timeout. It must not block.
func (l *Local) OnTimeout(f func(ID)) { l.timedOut.Store(&f) }
