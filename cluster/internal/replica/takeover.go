package replica

import (
	"cmp"
	"hash/fnv"
	"slices"
	"time"

	"github.com/fjord-media/fjord/room"
)

// heirDelay is how much longer each heir waits than the one before it. Two that claim at once do
// no harm: the later claim wins.
const heirDelay = 500 * time.Millisecond

// Lost reports whether neither this node nor any that it hears has signs of life from a node.
func (r *Replica) Lost(n Node) bool {
	for other, m := range r.world.Heard() {
		if other == n || slices.Contains(m.Hears, n) {
			return false
		}
	}
	return n != r.self
}

// considerTakeover claims a room whose home is lost, when it is this node's turn. It reports
// whether that turn is still to come.
//
// Every claim restarts the wait. Sending and receiving thousands of claims takes longer than
// heirDelay, so otherwise each heir would also claim the other heirs' rooms.
func (r *Replica) considerTakeover(s *state, draining bool, sinceClaim time.Duration) (waiting bool) {
	home := s.Home.Value
	// A node that hears nobody is more likely cut off itself. It must not take all the rooms.
	if !r.Lost(home) || len(s.seated) == 0 && (!s.visible() || len(r.world.Heard()) == 0 && !r.world.Dead(home)) {
		s.orphaned = time.Time{}
		return false
	}
	now := r.world.Now()
	if s.orphaned.IsZero() {
		s.orphaned = now
	}
	heirs := r.heirs(s, !draining)
	if turn := slices.Index(append(heirs, r.self), r.self); min(now.Sub(s.orphaned), sinceClaim) < time.Duration(turn)*heirDelay {
		return true
	}
	r.claim(s)
	return false
}

// Demand says that somebody has come here for a room. A node that is alone takes it over then.
func (r *Replica) Demand(id room.ID) {
	if s, err := r.find(id); err == nil && len(r.world.Heard()) == 0 && s.Home.Value != r.self {
		r.claim(s)
	}
}

func (r *Replica) claim(s *state) {
	s.doubted = s.Home.Value
	r.world.TookOver(s.ID, s.Home.Value)
	r.moveHome(s, r.self)
}

func (r *Replica) moveHome(s *state, to Node) {
	h := s.Header
	h.Home = write(r, to)
	r.commit(h)
}

// heirs are the nodes that take rooms, in the order in which they do so for this one: those with
// most of its peers, then by rendezvous hashing. Cordoned nodes come last.
func (r *Replica) heirs(s *state, withSelf bool) (heirs []Node) {
	for n, m := range r.world.Heard() {
		if !m.Draining {
			heirs = append(heirs, n)
		}
	}
	if withSelf {
		heirs = append(heirs, r.self)
	}
	weight := func(n Node) uint32 {
		h := fnv.New32a()
		_, _ = h.Write([]byte(string(n) + string(s.ID))) // never fails
		return h.Sum32()
	}
	cordoned := func(n Node) int {
		if r.world.Cordoned(n) {
			return 1
		}
		return 0
	}
	seats := s.seats()
	slices.SortFunc(heirs, func(a, b Node) int {
		return cmp.Or(cordoned(a)-cordoned(b), seats[b]-seats[a], cmp.Compare(weight(a), weight(b)), cmp.Compare(a, b))
	})
	return heirs
}

// handOver makes the first heir the home, and reports whether there is one.
func (r *Replica) handOver(s *state) bool {
	heirs := r.heirs(s, false)
	if len(heirs) > 0 {
		r.moveHome(s, heirs[0])
	}
	return len(heirs) > 0
}

// Leave hands all rooms over. They end if no other node is there.
func (r *Replica) Leave(crashed bool) {
	for _, id := range r.IDs() {
		s := r.rooms[id]
		r.release(s)
		if s.visible() && s.Home.Value == r.self && !r.handOver(s) && len(r.world.Heard()) == 0 {
			_ = r.Delete(id, crashed) // it is there
		}
	}
}
