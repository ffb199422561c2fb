package recordings

import (
	"slices"

	"github.com/fjord-media/fjord/internal/component/segments"
)

// members counts a node as down if it may still run. One that has shut down writes nothing.
func (s *Service) members() segments.Members {
	self, cluster := s.opts.Nodes.Self().Node, s.opts.Cluster()
	if self == "" {
		return segments.Members{Count: 1}
	}
	if cluster == nil { // the node is starting, and knows nothing of the others
		return segments.Members{Count: 2, Down: 1, Slot: segments.SlotOf(self, nil)}
	}

	down := s.opts.Nodes.Silent()
	for _, p := range cluster.Peers() {
		if p.Missing && !slices.Contains(down, p.Node) {
			down = append(slices.Clip(down), p.Node)
		}
	}

	names := append([]string{self}, down...)
	for _, other := range s.opts.Nodes.Others() {
		names = append(names, other.Node)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return segments.Members{Count: len(names), Down: len(down), Slot: segments.SlotOf(self, names)}
}
