package span

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

// candidate is a node that might carry a peer's media.
type candidate struct {
	beat
	node     replica.Node
	inRoom   bool
	home     bool
	cordoned bool
}

// chooseSeat keeps a meeting on one node per region until that is full. A node qualifies if it is
// in the room already, or has trunks to all that are and does not drain. False: none does.
func chooseSeat(all []candidate, region string) (candidate, bool) {
	qualified := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool {
		cutOff := slices.ContainsFunc(all, func(o candidate) bool { return o.inRoom && !slices.Contains(c.Trunks, o.node.Name()) })
		return !c.inRoom && (cutOff || c.Draining)
	})
	if len(qualified) == 0 {
		return candidate{}, false
	}
	rank := func(c candidate) (n int) {
		for _, worse := range []bool{c.Draining, c.cordoned, c.Full, c.Region != region, !c.inRoom, !c.home} {
			if n *= 2; worse {
				n++
			}
		}
		return n
	}
	return slices.MinFunc(qualified, func(a, b candidate) int { return cmp.Or(rank(a)-rank(b), a.Load-b.Load, cmp.Compare(a.node, b.node)) }), true
}

// seatFor chooses among this node and those that it hears, but for some. s.mu is held.
func (s *Service) seatFor(id room.ID, except []replica.Node) (candidate, bool) {
	home, _ := s.replica.Home(id)
	present := s.replica.Nodes(id)
	var all []candidate
	add := func(n replica.Node, b beat) {
		if !slices.Contains(except, n) {
			all = append(all, candidate{b, n, slices.Contains(present, n), n == home, s.opts.Cordoned(n.Name())})
		}
	}
	add(s.opts.Self, *s.ownBeat())
	for n := range s.members.heard {
		add(n, s.members.byName[n.Name()].beat)
	}
	return chooseSeat(all, s.opts.Region)
}

// PeerAddress is where the peers of a room are to connect; false when it is no spanning room.
func (s *Service) PeerAddress(id room.ID) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.replica.Home(id); !ok || s.opts.PeerHost != "" {
		return s.opts.PeerHost, ok
	}
	seat, _ := s.seatFor(id, nil)
	return cmp.Or(seat.Address, s.opts.Address), true
}
