package notification

import (
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// Crashed follows a log, and has the room_crashed of each room that was not created again, by id.
type Crashed map[string]eventlog.Record

// Add takes the next record. It ignores the crashes that other nodes have logged.
func (c Crashed) Add(r eventlog.Record, local bool) {
	_, known := c[r.Room]
	if !local && !known {
		return
	}
	switch m, _, _ := parse(r); {
	case m.GetRoomCrashed() != nil && local:
		r.Message = nil
		c[r.Room] = r
	case m.GetRoomCreated() != nil:
		delete(c, r.Room)
	}
}

// Return returns the room_created and the peer_added of a room that runs again. Their ids derive from
// that of the crash, so a start that repeats them sends nothing new.
func (c Crashed) Return(id room.ID, name string, peers []room.PeerAdded) (records []eventlog.Record) {
	crash := c[string(id)]
	add := func(key string, e room.Event) {
		r, _ := RecordOf(e)
		r.ID, r.URL = derivedID(key+crash.ID), crash.URL
		records = append(records, r)
	}
	add("return after ", room.RoomCreated{ID: id, Name: name, Restored: true})
	for _, p := range peers {
		add("return of "+p.Peer+" after ", p)
	}
	return records
}
