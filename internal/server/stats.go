package server

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/config"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/room"
)

// stats feeds the metrics listener.
type stats struct{ s *server }

// Usage is the load of this node.
func (s stats) Usage() room.Usage { return s.s.cluster.Hosted().Usage() }

// ReplacesJellyfish reports whether a JF_ variable is in effect, so that dashboards may expect Jellyfish's metrics.
func (s stats) ReplacesJellyfish() bool {
	return slices.ContainsFunc(s.s.cfg.Settings(), func(v config.Setting) bool { return strings.HasPrefix(v.Source, "JF_") })
}

// Links lists the distribution links that are up.
func (s stats) Links() []httpapi.LinkStats {
	var links []httpapi.LinkStats
	for _, name := range s.s.cluster.Nodes() {
		if l, ok := s.s.node.LinkStats(name); ok {
			links = append(links, httpapi.LinkStats{
				Peer: name, BytesIn: l.BytesIn, BytesOut: l.BytesOut,
				MessagesIn: l.MessagesIn, MessagesOut: l.MessagesOut,
			})
		}
	}
	return links
}
