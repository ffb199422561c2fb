package sfu

import "iter"

// A hidden viewer (Identity.Hidden) is in Room.viewers instead of Room.members. It gets all notices of
// the room and causes none, and other nodes are not notified of it. So its join costs the same however
// many viewers there are.

func (m *Member) hidden() bool { return m.info.Identity.Hidden }

// everyone is the members and the hidden viewers. r.mu is held.
func (r *Room) everyone() iter.Seq[*Member] {
	return func(yield func(*Member) bool) {
		for _, m := range r.members {
			if !yield(m) {
				return
			}
		}
		for _, m := range r.viewers {
			if !yield(m) {
				return
			}
		}
	}
}

// updated tells everybody who knows the member of its new metadata or identity. Room.mu is held.
func (m *Member) updated() {
	if n := (EndpointUpdated{Endpoint: m.info}); m.hidden() {
		m.endpoint.Notify(n)
	} else {
		m.room.broadcast(nil, n) // the original tells the sender too
	}
}

// promote makes a member of a viewer whose identity is no longer hidden. Room.mu is held.
func (m *Member) promote() {
	delete(m.room.viewers, m.info.ID)
	m.room.list(m)
}
