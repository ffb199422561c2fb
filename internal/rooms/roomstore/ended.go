package roomstore

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// A node without spanning rooms keeps the tombstones of its persistent rooms only on disk. They take
// effect if it later spans rooms with a node that has an earlier copy of its file.

// End replaces a room by its tombstone.
func (r Rooms) End(h roomrecord.Header, now time.Time) {
	if h.OnDisks <= now.UnixMilli() {
		r.Replace(h.ID, nil)
		return
	}
	if !h.Over(h.Life.At) {
		h.Deleted.At = h.Life.At
	}
	r.Replace(h.ID, map[string][]byte{roomrecord.EndedRecord: []byte(roomrecord.TombstoneOf(h, now))})
}

// Ended finds the tombstone of an id.
func (r Rooms) Ended(id room.ID) (h roomrecord.Header, found bool) {
	t, _ := r.Store.Get(statestore.Records, string(id), roomrecord.EndedRecord) // fails only after Close
	h, _, err := roomrecord.Tombstone(t).Decode(id)
	return h, err == nil
}

// PrunePeriod is after how many calls of End the caller is to call Prune.
const PrunePeriod = roomrecord.MaxTombstones / 10

// Prune drops the tombstones that no disk can need, and the oldest beyond a limit.
func (r Rooms) Prune(now time.Time, limit int) error {
	type tombstone struct {
		id    room.ID
		ended int64
	}
	var kept []tombstone
	drop := func(id room.ID) { r.Update(id, map[string][]byte{roomrecord.EndedRecord: nil}) } // and not a new room of that id
	err := r.Each(func(id room.ID, records map[string][]byte) error {
		t := records[roomrecord.EndedRecord]
		if t == nil {
			return nil
		}
		h, ended, err := roomrecord.Tombstone(t).Decode(id)
		if err == nil && h.OnDisks <= now.UnixMilli() {
			drop(id)
		} else {
			kept = append(kept, tombstone{id, ended.UnixMilli()})
		}
		return err
	})
	slices.SortFunc(kept, func(a, b tombstone) int { return cmp.Compare(b.ended, a.ended) })
	for _, t := range kept[min(limit, len(kept)):] {
		drop(t.id)
	}
	return err
}
