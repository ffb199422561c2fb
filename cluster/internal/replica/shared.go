package replica

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// shared is what a Replica and its two parts all use. It refers to none of them.
type shared struct {
	self      Node
	world     World
	clock     roomrecord.Clock
	rooms     map[room.ID]*state
	byProject project.Index[room.ID, *state]
	schedule
	disk       roomrecord.Disk // nil: none
	otherDisks bool            // see RelyOnOtherDisks
	conditions Conditions
}

func (r *shared) message(u Update) Message { return Message{Clock: r.clock.Time, Update: &u} }

// edit begins a change of a room.
func (r *shared) edit(s *state) *roomrecord.Edit {
	return &roomrecord.Edit{Record: &s.Record, Clock: &r.clock, Now: r.world.Now(), Lag: r.lag()}
}

// lag is zero unless the disk has one.
func (r *shared) lag() time.Duration {
	if d, ok := r.disk.(interface{ Lag() time.Duration }); ok {
		return d.Lag()
	}
	return 0
}

// expiryTime is as in roomrecord.Caller.
func (r *shared) expiryTime() time.Time { return r.world.Now().Add(-r.lag()) }

func (r *shared) add(s *state) {
	s.position = len(r.order)
	r.rooms[s.ID], r.order = s, append(r.order, s)
	r.byProject.Put(s.ID, s)
	r.wake(s, time.Time{})
}

func (r *shared) remove(s *state) {
	last := len(r.order) - 1
	r.order[s.position] = r.order[last]
	r.order[s.position].position = s.position
	r.order[last], r.order, s.position = nil, r.order[:last], -1
	delete(r.rooms, s.ID)
	r.byProject.Delete(s.ID)
}
