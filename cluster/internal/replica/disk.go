package replica

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// UseDisk comes before Restore and before any change.
func (r *Replica) UseDisk(d roomrecord.Disk) { r.disk = d }

// TakeExpired returns the rooms that Restore has dropped because their invitations have expired. It
// reports no event for them: the disk may be old, and the other nodes have dropped their tombstones too.
func (r *Replica) TakeExpired() (ids []room.ID) {
	ids, r.expired = r.expired, nil
	return ids
}

// formerRun names a run of this node that has ended.
func (r *Replica) formerRun() Node { return roomrecord.NodeOf(r.self.Name(), 0) }

// endedLongAgo spares the start a record for each ended room of format state-1. A more recent purge may
// yet be taken back by a node that this one was cut off from.
const endedLongAgo = 24 * time.Hour

// Restore takes the records of a room from the disk, before the node connects to others.
func (r *Replica) Restore(id room.ID, records map[string][]byte) error {
	stored, err := roomrecord.Decode(id, records)
	if err != nil {
		return err
	}
	r.clock.Witness(stored.Clock)
	if stored.OnDisks <= r.expiryTime().UnixMilli() {
		if stored.Visible() {
			r.expired = append(r.expired, id)
		}
		r.disk.Replace(id, nil)
		return nil
	}
	switch {
	case stored.Tombstone != "":
		r.Tombstones.ended.put(stored.Header, stored.Tombstone)
		return nil
	case stored.Ended() && r.world.Now().Sub(stored.EndedAt) >= endedLongAgo:
		r.Tombstones.pack(stored.Header, stored.EndedAt)
		return nil
	}
	// A node that restarts within a second may get its previous creation, and so the same name here.
	// A local room belongs to an ended run too, so that it gets an owner and its components start.
	for _, node := range []*Node{&stored.Home.Value, &stored.Components.Value.Node} {
		if *node == r.self || *node == roomrecord.Local {
			*node = r.formerRun()
		}
	}
	s := r.stateOf(id)
	s.restored, s.restoredAt = true, r.world.Now()
	e := r.edit(s)
	e.Restore(stored)
	r.notify(e)
	return nil
}
