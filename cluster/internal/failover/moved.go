package failover

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Moved records that spanning rooms have a new owner node, so that they do not crash with the
// previous one. A room that was reported as crashed already is reported as created again.
func (r *Rooms) Moved(to string, ids []room.ID, now time.Time) (changes []Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	owner := r.nodes[to]
	for _, id := range ids {
		x, back := r.release(id, to, now)
		changes = append(changes, back...)
		if owner == nil || owner.node.Declared || owner.rooms[id] != nil || x == nil {
			continue
		}
		// The new owner's notification of the end may have overtaken this message.
		if past, over := r.ended.get(key{to, id}); !over || past.at.Before(x.at) || past.inferred {
			r.ended.forget(key{to, id})
			owner.rooms[id] = x
		}
	}
	return changes
}

// release takes a room from all nodes but one. It returns nil for an unknown room.
func (r *Rooms) release(id room.ID, except string, now time.Time) (found *entry, back []Change) {
	var crashed *Room
	ended, endedOnOwner := r.ended.get(key{except, id})
	for name, m := range r.nodes {
		if x := m.rooms[id]; x != nil && name != except {
			delete(m.rooms, id)
			found = x
		} else if past, over := r.ended.get(key{name, id}); over && past.creation != 0 && name != except {
			r.ended.forget(key{name, id})
			if !endedOnOwner || ended.inferred || ended.at.Before(past.at) {
				crashed = &Room{name, id, past.webhook}
			}
		}
	}
	if owner := r.nodes[except]; found != nil || crashed == nil || owner != nil && owner.rooms[id] != nil {
		return found, nil
	}
	return &entry{webhook: crashed.Webhook, at: now, announced: announcedByNode},
		[]Change{{Room: *crashed, Event: room.RoomCreated{ID: id}, Listed: true, Back: true}}
}
