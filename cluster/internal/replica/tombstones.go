package replica

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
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

// Tombstones decides how long deleted rooms and peers are kept for absent nodes and for disks.
type Tombstones struct {
	*shared
	change    func(*state, func(*roomrecord.Edit)) // Replica.change
	connected func() iter.Seq[Node]                // Streams.connected
	inSync    func(Node) time.Time                 // Streams.inSync

	horizonAt time.Time      // of the next updateHorizon
	contact   map[Node]int64 // for each node, the latest creation time of a record that it may hold
	reach     int64          // that time for the nodes that are reachable now
	horizon   int64          // the latest of those among the nodes that are not in sync
	retained  int
	discarded int
	stored    storedTombstones
	ended     endedRooms
}

// Count counts those that are kept for absent nodes, and those that exceeded MaxRetained.
func (ts *Tombstones) Count() (retained, discarded int) { return ts.retained, ts.discarded }

// noteContact records that the reachable nodes may hold every record up to now.
func (ts *Tombstones) noteContact(now time.Time) {
	ts.reach = max(ts.reach, max(ts.clock.Time, now.UnixMicro())+contactMargin.Microseconds())
	for n := range ts.connected() {
		ts.contact[n] = max(ts.contact[n], ts.reach)
	}
	for _, m := range ts.world.Heard() {
		for _, n := range m.Hears {
			ts.contact[n] = max(ts.contact[n], ts.reach)
		}
	}
}

// noteConnection is noteContact for a node that has just connected, because the connection may end before the next Tick.
func (ts *Tombstones) noteConnection(n Node) {
	ts.contact[n] = max(ts.contact[n], ts.reach)
	ts.expireHorizon()
}

// expireHorizon has the next Tick call updateHorizon.
func (ts *Tombstones) expireHorizon() { ts.horizonAt = time.Time{} }

// followClock covers a step of the clock, which any node's system time can cause. The connections may
// end before the next Tick, after they have carried records with the new time.
func (ts *Tombstones) followClock() {
	if ts.clock.Time > ts.reach {
		ts.noteContact(ts.world.Now())
		ts.expireHorizon()
	}
}

// updateHorizon reports whether tombstones have become unnecessary.
func (ts *Tombstones) updateHorizon(now time.Time) bool {
	ts.horizonAt = now.Add(horizonPeriod)
	ts.noteContact(now)
	before := ts.horizon
	ts.horizon = 0
	for n, until := range ts.contact {
		if n == ts.self || ts.world.Ended(n) {
			delete(ts.contact, n)
		} else if since := ts.inSync(n); since.IsZero() || now.Sub(since) < remember {
			ts.horizon = max(ts.horizon, until)
		}
	}
	if excess := len(ts.contact) - maxAbsent; excess > 0 {
		byAge := slices.SortedFunc(maps.Keys(ts.contact), func(a, b Node) int { return cmp.Compare(ts.contact[a], ts.contact[b]) })
		for _, n := range byAge[:excess] {
			delete(ts.contact, n)
		}
	}
	return ts.horizon < before && ts.retained > 0
}

// inherit adds the nodes that another replica knows, so that their tombstones outlive that replica.
func (ts *Tombstones) inherit(contact map[Node]int64) {
	ts.expireHorizon()
	for n, until := range contact {
		ts.contact[n] = max(ts.contact[n], until)
	}
}

// forget drops the tombstones of a room that no node needs.
func (ts *Tombstones) forget(s *state, now time.Time) {
	if due := s.forgotAt.Add(forgetPeriod); s.Size()-len(s.Peers()) > manyTombstones && now.Before(due) {
		ts.wake(s, due)
		return
	}
	s.forgotAt = now
	ts.retained, s.retained = ts.retained-s.retained, 0
	peersStay, roomStays := ts.keptForDisks(s)
	ts.change(s, func(e *roomrecord.Edit) {
		needed := func(p *roomrecord.PeerState) bool {
			return s.seated[p.ID].Connected || peersStay[p.ID] || ts.retains(s, p.Added.Time)
		}
		e.Forget(needed, func(p *roomrecord.PeerState) bool { return s.seated[p.ID].Connected || p.Added.Time <= ts.horizon })
	})
	switch due := s.EndedAt().Add(remember); {
	case s.Visible() || len(s.seated) > 0:
	case now.Before(due):
		ts.wake(s, due)
	case roomStays:
		// An absent node may take a purge back, and the room then needs what has changed here.
		if whole := s.Whole(); whole.Ended() && (s.Over(s.Life.At) || s.Created() > ts.horizon) {
			ts.drop(s)
			ts.pack(s.Header, s.EndedAt())
		}
	case !ts.retains(s, s.Created()):
		ts.drop(s)
		if s.Saved() {
			ts.disk.Replace(s.ID, nil)
		}
	}
}

// drop removes a room, and its tombstones from the counts.
func (ts *Tombstones) drop(s *state) {
	ts.retained -= s.retained
	ts.stored.count -= s.storedTombstones
	ts.remove(s)
}

// retains reports whether a tombstone is kept for an absent node, and counts it.
func (ts *Tombstones) retains(s *state, created int64) bool {
	switch {
	case created > ts.horizon:
		return false
	case ts.retained >= MaxRetained:
		ts.discarded++
		return false
	}
	ts.retained, s.retained = ts.retained+1, s.retained+1
	return true
}

// Deleted reports whether a tombstone proves that a room, or its peer, does not exist.
func (ts *Tombstones) Deleted(id room.ID, peer string) bool {
	s := ts.rooms[id]
	return ts.ended.tombstones[id] != "" || s != nil && (!s.Visible() || s.Entry(peer) != nil && !s.Entry(peer).Visible())
}
