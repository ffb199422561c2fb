package server

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
)

// stats feeds the metrics listener.
type stats struct {
	cfg     config.Config
	node    *node.Node
	cluster *cluster.Cluster
}

// Usage is the load of this node.
func (s stats) Usage() room.Usage { return s.cluster.Hosted().Usage() }

// ReplacesJellyfish reports whether a JF_ variable is in effect, so that dashboards may expect Jellyfish's metrics.
func (s stats) ReplacesJellyfish() bool {
	return slices.ContainsFunc(s.cfg.Settings(), func(v config.Setting) bool { return strings.HasPrefix(v.Source, "JF_") })
}

// Links lists the distribution links that are up.
func (s stats) Links() []httpapi.LinkStats {
	var links []httpapi.LinkStats
	for _, name := range s.cluster.Nodes() {
		if l, ok := s.node.LinkStats(name); ok {
			links = append(links, httpapi.LinkStats{
				Peer: name, BytesIn: l.BytesIn, BytesOut: l.BytesOut,
				MessagesIn: l.MessagesIn, MessagesOut: l.MessagesOut,
			})
		}
	}
	return links
}
