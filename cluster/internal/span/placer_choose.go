package span

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

// candidate is a node that might carry a peer's media.
type candidate struct {
	beat
	node     replica.Node
	cordoned bool
	chosen   int               // for how many peers this node has just chosen it
	latest   bool              // it was just chosen for a peer of this room
	atLimit  bool              // of forwarded tracks, including those of arriving peers
	ranking  placement.Ranking // that it has won
}

// describe is the candidate as placement sees it for one call.
func (c *candidate) describe(in call, all []candidate) placement.Node {
	n := placement.Node{
		Name: c.node.Name(), Full: c.atLimit, Busy: c.Full, Region: c.Region, RTT: c.RTT, Owner: c.node == in.owner, Resources: c.Resources,
		Forwarded: c.Load, Expected: float64(max(c.Arriving, placement.PeerTracks*(c.Pending+c.chosen))),
	}
	if c.atLimit { // the estimate per peer would include the joins that it has declined
		n.Expected = float64(max(c.Arriving, c.Resources.MaxTracks-c.Load))
	}
	if in.owner != "" && !c.reaches(in.owner, all) { // the owner sends the messages of REST, and starts components
		n.Handicap |= placement.NoTrunk
	}
	if c.Draining {
		n.Handicap |= placement.Draining
	}
	if c.cordoned {
		n.Handicap |= placement.Cordoned
	}
	switch carries := in.weights[c.node] > 0; {
	case carries && n.Owner:
		n.Affinity = 3
	case carries:
		n.Affinity = 2
	case c.latest:
		n.Affinity = 1
	}
	return n
}

// reaches believes either end of a relay link, because their heartbeats report it one after the other.
func (c *candidate) reaches(n replica.Node, all []candidate) bool {
	return n == c.node || slices.Contains(c.Trunks, n.Name()) ||
		slices.ContainsFunc(all, func(o candidate) bool { return o.node == n && slices.Contains(o.Trunks, c.node.Name()) })
}

// call is where a room's media are, without lost nodes.
type call struct {
	owner   replica.Node
	weights map[replica.Node]int // replica.Weights
}

// chooseMediaNode keeps a meeting on one node per region until that is full. A node qualifies if it
// has relay links to all nodes of the call, and is in the room already or does not drain. If the
// call is in parts that no node reaches, the peer joins the largest. False: no node qualifies.
func chooseMediaNode(all []candidate, in call, regions ...string) (candidate, bool) {
	inRoom := func(c candidate) bool { return in.weights[c.node] > 0 || c.node == in.owner }
	nodes := slices.Collect(maps.Keys(in.weights))
	qualified := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool {
		cutOff := slices.ContainsFunc(nodes, func(n replica.Node) bool { return !c.reaches(n, all) })
		return cutOff || c.Starting || c.Stopping || c.Draining && !inRoom(c)
	})
	if len(qualified) == 0 && len(nodes) > 0 {
		largest := slices.MaxFunc(nodes, func(a, b replica.Node) int { return compareWeights(in.weights, a, b) })
		qualified = slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return c.node != largest || c.Stopping })
	}
	if len(qualified) == 0 {
		return candidate{}, false
	}
	slices.SortFunc(qualified, func(a, b candidate) int { return cmp.Compare(a.node, b.node) })
	described := make([]placement.Node, len(qualified))
	for i := range qualified {
		described[i] = qualified[i].describe(in, all)
	}
	ranking := placement.Rank(described, regions...)
	best := qualified[ranking[0].Index]
	best.ranking = ranking
	return best, true
}

// PeerAddress is where the peers of a room are to connect; false when it is not a spanning room.
func (s *placer) PeerAddress(id room.ID, region string) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.replica.Home(id); !ok || s.opts.PeerHost != "" {
		return s.opts.PeerHost, ok
	}
	chosen, _ := s.choose(request{room: id, region: region})
	return cmp.Or(chosen.Address, s.opts.Address), true
}
