package replica

import (
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// endedRooms are the rooms that stay only because a disk may still have them. Each is a
// roomrecord.Tombstone instead of a record, and no Tick visits it. An id is never both here and in
// shared.rooms.
type endedRooms struct {
	tombstones map[room.ID]roomrecord.Tombstone
	nextExpiry int64 // no Header.OnDisks is earlier
}

func (e *endedRooms) get(id room.ID) (h Header, ended time.Time, found bool) {
	h, ended, err := e.tombstones[id].Decode(id) // a missing one is empty
	return h, ended, err == nil
}

func (e *endedRooms) put(h Header, t roomrecord.Tombstone) {
	if e.tombstones == nil {
		e.tombstones = map[room.ID]roomrecord.Tombstone{}
	}
	both := string(h.ID) + string(t) // one allocation, which keeps no larger buffer alive
	e.tombstones[room.ID(both[:len(h.ID)])] = roomrecord.Tombstone(both[len(h.ID):])
	e.nextExpiry = min(e.nextExpiry, h.OnDisks)
}

// pack keeps a room that has no record as a tombstone, also on the disk.
func (ts *Tombstones) pack(h Header, ended time.Time) {
	t := roomrecord.TombstoneOf(h, ended)
	ts.ended.put(h, t)
	if ts.disk != nil {
		ts.disk.Replace(h.ID, map[string][]byte{roomrecord.EndedRecord: []byte(t)})
	}
}

// unpack gives a new record the tombstone of its id.
func (ts *Tombstones) unpack(s *state) {
	if h, ended, found := ts.ended.get(s.ID); found {
		delete(ts.ended.tombstones, s.ID)
		ts.edit(s).Unpack(h, ended)
	}
}

// takeEnded spares a record for each ended room of a copy. It reports false if the update needs one.
func (ts *Tombstones) takeEnded(u *Update) bool {
	if ts.rooms[u.ID] != nil || !u.Ended() {
		return false
	}
	if h, _, found := ts.ended.get(u.ID); found {
		return h.EndsAlike(&u.Header)
	}
	now := ts.world.Now()
	packed := u.Home.Value == "" && ts.expiryTime().UnixMilli() < u.OnDisks // at its sender, so other nodes need not get it from this one
	if packed {
		ts.pack(u.Header, now)
	}
	return packed
}

// dropEnded drops the tombstones that are evicted, or that neither a disk nor an absent node can need.
func (ts *Tombstones) dropEnded(now time.Time) {
	ts.ended.nextExpiry = math.MaxInt64
	for id := range ts.ended.tombstones {
		h, ended, _ := ts.ended.get(id)
		if ended.After(ts.stored.evicted) && (now.UnixMilli() < h.OnDisks || h.Created() <= ts.horizon) {
			ts.ended.nextExpiry = min(ts.ended.nextExpiry, h.OnDisks)
			continue
		}
		if delete(ts.ended.tombstones, id); ts.disk != nil {
			ts.disk.Replace(id, nil)
		}
	}
}
