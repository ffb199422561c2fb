package replica

import "github.com/fjord-media/fjord/internal/room"

// Life is as in room.Service. room.ErrNotFound.
func (r *Replica) Life(id room.ID) (int64, error) {
	s, err := r.find(id)
	if err != nil {
		return 0, err
	}
	return s.Life.At.Time, nil
}

// Continues reports whether a room exists and is the one with this life. 0 is any life.
func (r *Replica) Continues(id room.ID, life int64) bool {
	s, err := r.find(id)
	return err == nil && s.Continues(life)
}

// LastLife is that of the latest room with an id, also after its end while its tombstone is kept. 0: unknown.
func (ts *Tombstones) LastLife(id room.ID) int64 {
	if s := ts.rooms[id]; s != nil {
		return s.Life.At.Time
	}
	h, _, _ := ts.ended.get(id) // a missing one is zero
	return h.Life.At.Time
}
