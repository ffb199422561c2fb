package diagnostics

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// missingNodes are the media servers that have not contributed to a list. The result is never nil.
// With fjordOnly, the request was one that Fishjam does not know.
func (s *Reporter) missingNodes(ctx context.Context, answered []string, fjordOnly bool) []nodes.Missing {
	missing := []nodes.Missing{}
	for _, n := range s.in.Cluster().Report(ctx, false) {
		m := nodes.Missing{Node: n.PeerStatus.Node, Code: nodes.CodeUnreachable}
		switch {
		case n.Hidden || slices.Contains(answered, m.Node):
			continue
		case n.State != cluster.Up && n.Missing:
			m.Reason = "the node is not connected"
		case n.State != cluster.Up || (!n.Server && !n.Fjord):
			continue
		case fjordOnly && !n.Fjord:
			m.Code, m.Reason = nodes.CodeUnsupported, "Fishjam does not measure them"
		default:
			m.Reason = nodes.ErrSilent.Error()
		}
		missing = append(missing, m)
	}
	return missing
}
