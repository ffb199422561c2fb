package replica

import (
	"hash/fnv"
	"math"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/placement"
)

// standbys returns the nodes that may become a room's owner, and their ranking. Those with most of
// its peers come first. A room without any stays in its owner's region.
func (r *Replica) standbys(s *state, withSelf bool) ([]Node, placement.Ranking) {
	heard := r.world.Heard()
	var names []Node
	for n, m := range heard {
		if !m.Draining {
			names = append(names, n)
		}
	}
	if withSelf {
		names = append(names, r.self)
	}
	slices.Sort(names)
	peers := s.MediaNodes()
	nodes := make([]placement.Node, len(names))
	for i, n := range names {
		nodes[i] = placement.Node{Name: n.Name(), Affinity: peers[n], Expected: rendezvous(string(n) + string(s.ID))}
		if r.world.Cordoned(n) || heard[n].Starting || n == r.self && r.conditions.Starting {
			nodes[i].Handicap = placement.Cordoned
		}
		if heard[n].Unwritable || n == r.self && r.conditions.Unwritable {
			nodes[i].Handicap |= placement.Draining
		}
	}
	if slices.ContainsFunc(names, func(n Node) bool { return peers[n] > 0 }) {
		return names, placement.Rank(nodes)
	}
	// An owner that hands over decides alone. In a takeover all nodes must compute the same order, so
	// they use no measurements.
	takeover := s.Home.Value != r.self
	located := slices.Clone(nodes)
	for i, n := range names {
		site := r.world.Site(n)
		if takeover {
			if site.Resources.MilliCPUs == 0 {
				return names, placement.Rank(nodes)
			}
			site.RTT, site.Resources.CPUPercent = 0, 0
		}
		located[i].Region, located[i].RTT, located[i].Resources = site.Region, site.RTT, site.Resources
		located[i].Full = site.Resources.AtRoomLimit
	}
	return names, placement.Rank(located, r.world.Site(s.Home.Value).Region)
}

// rendezvous takes the place of a node's load. It is exponentially distributed, so that nodes win rooms
// in proportion to their capacity.
func rendezvous(key string) float64 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(key)) // never fails
	return -math.Log1p(-float64(h.Sum32()) / (1 << 32))
}

// turn is the number of nodes that may take over a room before this one.
func (r *Replica) turn(s *state) int {
	names, ranking := r.standbys(s, !r.conditions.Draining)
	for turn, ranked := range ranking {
		if names[ranked.Index] == r.self {
			return turn
		}
	}
	return len(ranking)
}
