package replica

import (
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/room"
)

// endedRooms are the rooms that stay only because a disk may still have them. Each is a
// roomrecord.Tombstone instead of a record, and no Tick visits it. An id is never both here and in
// Replica.rooms.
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
func (r *Replica) pack(h Header, ended time.Time) {
	t := roomrecord.TombstoneOf(h, ended)
	r.ended.put(h, t)
	if r.disk != nil {
		r.disk.Replace(h.ID, map[string][]byte{roomrecord.EndedRecord: []byte(t)})
	}
}

// unpack gives a new record the tombstone of its id.
func (r *Replica) unpack(s *state) {
	if h, ended, found := r.ended.get(s.ID); found {
		delete(r.ended.tombstones, s.ID)
		r.edit(s).Unpack(h, ended)
	}
}

// takeEnded spares a record for each ended room of a copy. It reports false if the update needs one.
func (r *Replica) takeEnded(u *Update) bool {
	if r.rooms[u.ID] != nil || !u.Ended() {
		return false
	}
	if h, _, found := r.ended.get(u.ID); found {
		return h.EndsAlike(&u.Header)
	}
	now := r.world.Now()
	packed := u.Home.Value == "" && r.expiryTime().UnixMilli() < u.OnDisks // at its sender, so other nodes need not get it from this one
	if packed {
		r.pack(u.Header, now)
	}
	return packed
}

// dropEnded drops the tombstones that are evicted, or that neither a disk nor an absent node can need.
func (r *Replica) dropEnded(now time.Time) {
	r.ended.nextExpiry = math.MaxInt64
	for id := range r.ended.tombstones {
		h, ended, _ := r.ended.get(id)
		if ended.After(r.stored.evicted) && (now.UnixMilli() < h.OnDisks || h.Created() <= r.horizon) {
			r.ended.nextExpiry = min(r.ended.nextExpiry, h.OnDisks)
			continue
		}
		if delete(r.ended.tombstones, id); r.disk != nil {
			r.disk.Replace(id, nil)
		}
	}
}
