package replica

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/room"
)

// A deleted room or peer stays as a tombstone, which overrides the record on a node that missed the
// deletion. An absent node can only hold records that existed when it was last reachable. So only
// their tombstones are kept for it: without a time limit, and without growing during its absence.
const (
	// remember is how long every tombstone is kept, and how long a node must have been in sync
	// before it counts as having them all.
	remember = roomrecord.Remember
	// contactMargin covers messages that reach a node after it has gone silent, because its
	// connections last until the distribution's tick timeout.
	contactMargin = 5 * time.Minute

	// MaxRetained bounds the tombstones that are kept for absent nodes.
	MaxRetained = 200_000
	maxAbsent   = 1024
	// Each change of a room causes a visit, so in a room with manyTombstones only one in each forgetPeriod reads them.
	manyTombstones = 100
	forgetPeriod   = 5 * time.Second
)

type tombstones struct {
	horizonAt time.Time      // of the next updateHorizon
	contact   map[Node]int64 // for each node, the latest creation time of a record that it may hold
	reach     int64          // that time for the nodes that are reachable now
	horizon   int64          // the latest of those among the nodes that are not in sync
	retained  int
	discarded int
}

// Tombstones counts those that are kept for absent nodes, and those that exceeded MaxRetained.
func (r *Replica) Tombstones() (retained, discarded int) { return r.retained, r.discarded }

// noteContact records that the reachable nodes may hold every record up to now.
func (r *Replica) noteContact(now time.Time) {
	r.reach = max(r.reach, max(r.clock.Time, now.UnixMicro())+contactMargin.Microseconds())
	for n := range r.streams {
		r.contact[n] = max(r.contact[n], r.reach)
	}
	for _, m := range r.world.Heard() {
		for _, n := range m.Hears {
			r.contact[n] = max(r.contact[n], r.reach)
		}
	}
}

// followClock covers a step of the clock, which any node's system time can cause. The connections may
// end before the next Tick, after they have carried records with the new time.
func (r *Replica) followClock() {
	if r.clock.Time > r.reach {
		r.noteContact(r.world.Now())
		r.horizonAt = time.Time{}
	}
}

// updateHorizon reports whether tombstones have become unnecessary.
func (r *Replica) updateHorizon(now time.Time) bool {
	r.horizonAt = now.Add(horizonPeriod)
	r.noteContact(now)
	before := r.horizon
	r.horizon = 0
	for n, until := range r.contact {
		if n == r.self || r.world.Ended(n) {
			delete(r.contact, n)
		} else if st := r.streams[n]; st == nil || st.inSync.IsZero() || now.Sub(st.inSync) < remember {
			r.horizon = max(r.horizon, until)
		}
	}
	if excess := len(r.contact) - maxAbsent; excess > 0 {
		byAge := slices.SortedFunc(maps.Keys(r.contact), func(a, b Node) int { return cmp.Compare(r.contact[a], r.contact[b]) })
		for _, n := range byAge[:excess] {
			delete(r.contact, n)
		}
	}
	return r.horizon < before && r.retained > 0
}

// inherit adds the nodes that another replica knows, so that their tombstones outlive that replica.
func (r *Replica) inherit(contact map[Node]int64) {
	r.horizonAt = time.Time{}
	for n, until := range contact {
		r.contact[n] = max(r.contact[n], until)
	}
}

// forget drops the tombstones of a room that no node needs.
func (r *Replica) forget(s *state, now time.Time) {
	if due := s.forgotAt.Add(forgetPeriod); s.Size()-len(s.Peers()) > manyTombstones && now.Before(due) {
		r.wake(s, due)
		return
	}
	s.forgotAt = now
	r.retained, s.retained = r.retained-s.retained, 0
	peersStay, roomStays := r.keptForDisks(s)
	r.change(s, func(e *roomrecord.Edit) {
		needed := func(p *roomrecord.PeerState) bool {
			return s.seated[p.ID].Connected || peersStay[p.ID] || r.retains(s, p.Added.Time)
		}
		e.Forget(needed, func(p *roomrecord.PeerState) bool { return s.seated[p.ID].Connected || p.Added.Time <= r.horizon })
	})
	switch due := s.EndedAt().Add(remember); {
	case s.Visible() || len(s.seated) > 0:
	case now.Before(due):
		r.wake(s, due)
	case roomStays:
		// An absent node may take a purge back, and the room then needs what has changed here.
		if whole := s.Whole(); whole.Ended() && (s.Over(s.Life.At) || s.Created() > r.horizon) {
			r.remove(s)
			r.pack(s.Header, s.EndedAt())
		}
	case !r.retains(s, s.Created()):
		if r.remove(s); s.Saved() {
			r.disk.Replace(s.ID, nil)
		}
	}
}

// retains reports whether a tombstone is kept for an absent node, and counts it.
func (r *Replica) retains(s *state, created int64) bool {
	switch {
	case created > r.horizon:
		return false
	case r.retained >= MaxRetained:
		r.discarded++
		return false
	}
	r.retained, s.retained = r.retained+1, s.retained+1
	return true
}

// Deleted reports whether a tombstone proves that a room, or its peer, does not exist.
func (r *Replica) Deleted(id room.ID, peer string) bool {
	s := r.rooms[id]
	return r.ended.tombstones[id] != "" || s != nil && (!s.Visible() || s.Entry(peer) != nil && !s.Entry(peer).Visible())
}
