package replica

import (
	"fmt"
	"log/slog"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// recoverRoom is deferred around an edit. A panic ends only its room, as it does in a room's actor.
func (r *Replica) recoverRoom(s *state, failed *roomrecord.Edit) {
	cause := recover()
	if cause == nil {
		return
	}
	r.world.Log(s.ID, roomrecord.Line{Level: slog.LevelError, Text: fmt.Sprintf("The room has crashed: %v\n%s", cause, run.Caught("room", cause).Stack)})
	header := s.Header
	if r.tryToEnd(s, failed) {
		return
	}
	// The record is damaged. Without its members, the end of the room is still reported and replicated.
	s.Record = roomrecord.Record{Header: header}
	r.tryToEnd(s, r.edit(s))
}

func (r *Replica) tryToEnd(s *state, failed *roomrecord.Edit) (ended bool) {
	defer func() {
		if v := recover(); v != nil {
			run.Log(nil, run.Caught("end of a room", v))
		}
	}()
	r.notify(failed)
	e, before := r.edit(s), s.Header
	if s.Visible() {
		e.End(room.Crashed)
	}
	r.publish(s, e, origin{node: r.self, before: before})
	return true
}

// Discard removes what a Restore that has panicked has left in memory, so that it never replaces the stored room.
func (r *Replica) Discard(id room.ID) {
	if s := r.rooms[id]; s != nil {
		r.remove(s)
	}
}
