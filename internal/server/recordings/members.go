package recordings

import (
	"slices"

	"github.com/fjord-media/fjord/internal/component/hls"
)

// members counts a node as down if it may still run. One that has shut down writes nothing.
func (s *Service) members() hls.Members {
	self, cluster := s.opts.Nodes.Self().Node, s.opts.Cluster()
	if self == "" {
		return hls.Members{Count: 1}
	}
	if cluster == nil { // the node is starting, and knows nothing of the others
		return hls.Members{Count: 2, Down: 1}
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
	return hls.Members{Count: len(names), Down: len(down), Rank: slices.Index(names, self)}
}
