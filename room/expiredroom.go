package room

import (
	"context"

	"github.com/fjord-media/fjord/internal/statestore"
)

// endExpired ends a stored room whose last invitation has expired while it was suspended. If the
// suspension was not reported, the room is restored and deleted, so that it has the events of any deletion.
func (l *Local) endExpired(ctx context.Context, r *StoredRoom) {
	id := r.Config.RoomID
	if !l.suspendsQuietly {
		l.store.Drop(statestore.Rooms, string(id))
		return
	}
	r.Components = nil
	err := l.restore(ctx, r)
	if err == nil {
		err = l.delete(ctx, id)
	}
	if err != nil {
		l.logger.Warn("cannot delete a room whose invitations have expired", "room_id", id, "error", err)
	}
}
