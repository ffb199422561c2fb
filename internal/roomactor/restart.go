package roomactor

import (
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
)

// PersistentRooms lists the rooms that are in the state file, running or suspended, in no order.
func (l *Local) PersistentRooms() []room.ID {
	ids := map[room.ID]bool{}
	for _, e := range l.rooms.all(nil) {
		if e.stored.Load() {
			ids[e.id] = true
		}
	}
	l.suspended.mu.Lock()
	defer l.suspended.mu.Unlock()
	for id := range l.suspended.rooms {
		ids[id] = true
	}
	return slices.Collect(maps.Keys(ids))
}

// RoomsThatCannotResume has the rooms with a connection whose client has not announced that it
// reconnects by itself.
func (l *Local) RoomsThatCannotResume() map[room.ID]bool {
	l.connections.mu.Lock()
	defer l.connections.mu.Unlock()
	ids := map[room.ID]bool{}
	for stay, s := range l.connections.open {
		if media, ok := stay.media.(resumablePeer); !ok || !media.Resumable() {
			ids[s.member.room.id] = true
		}
	}
	return ids
}
