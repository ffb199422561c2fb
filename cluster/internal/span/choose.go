package span

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

// candidate is a node that might carry a peer's media.
type candidate struct {
	beat
	node     replica.Node
	cordoned bool
	chosen   int  // for how many peers this node has just chosen it
	latest   bool // it was just chosen for a peer of this room
}

// load is in forwarded tracks, including expected ones.
func (c *candidate) load() int { return c.Load + placement.PeerTracks*(c.Pending+c.chosen) }

// A call starts on its room's owner, unless that exceeds the least load by a quarter plus ownerMargin tracks.
// All nodes agree on the owner, so peers that join through different nodes at once stay together.
const ownerMargin = 16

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
func chooseMediaNode(all []candidate, in call, region string) (candidate, bool) {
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
	rank := func(c candidate) (n int) {
		// The owner sends the messages of REST, and starts components.
		apart := in.owner != "" && !c.reaches(in.owner, all)
		carries := in.weights[c.node] > 0
		for _, worse := range []bool{apart, c.Draining, c.cordoned, c.Full, c.Region != region, !carries, !carries && !c.latest} {
			if n *= 2; worse {
				n++
			}
		}
		return n
	}
	best := slices.MinFunc(qualified, func(a, b candidate) int {
		return cmp.Or(rank(a)-rank(b), a.load()-b.load(), cmp.Compare(a.node, b.node))
	})
	for _, c := range qualified {
		if c.node == in.owner && rank(c) == rank(best) && (in.weights[c.node] > 0 || c.load() <= best.load()*5/4+ownerMargin) {
			return c, true
		}
	}
	return best, true
}

// mediaNodeFor chooses among this node and those that it hears, but for some. s.mu is held.
func (s *Service) mediaNodeFor(id room.ID, except []replica.Node) (candidate, bool) {
	in := call{weights: s.replica.Weights(id)}
	maps.DeleteFunc(in.weights, func(n replica.Node, _ int) bool { return s.replica.Lost(n) || world{s}.Ended(n) })
	if owner, _ := s.replica.Home(id); !s.replica.Lost(owner) {
		in.owner = owner
	}
	var all []candidate
	recent := &s.members.choices
	add := func(n replica.Node, b beat) {
		if !slices.Contains(except, n) {
			all = append(all, candidate{b, n, s.opts.Cordoned(n.Name()), recent.byNode[n], recent.nodeOf(id) == n})
		}
	}
	add(s.opts.Self, *s.ownBeat())
	for n := range s.members.heard {
		add(n, s.members.byName[n.Name()].beat)
	}
	return chooseMediaNode(all, in, s.opts.Region)
}

// PeerAddress is where the peers of a room are to connect; false when it is not a spanning room.
func (s *Service) PeerAddress(id room.ID) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.replica.Home(id); !ok || s.opts.PeerHost != "" {
		return s.opts.PeerHost, ok
	}
	chosen, _ := s.mediaNodeFor(id, nil)
	return cmp.Or(chosen.Address, s.opts.Address), true
}
