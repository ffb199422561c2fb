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
	// What a node measures ends with its process, and spanning rooms move. Other rooms return with their node.
	_, spans := s.in.Cluster().Spanning()
	isStored := !fjordOnly && !spans
	mayHaveShare := func(n cluster.NodeReport) bool {
		hasEnded := n.Left || n.Reason.Refused()
		return n.Remembered && (isStored || !hasEnded)
	}

	missing := []nodes.Missing{}
	for _, n := range s.in.Cluster().Report(ctx, false) {
		m := nodes.Missing{Node: n.PeerStatus.Node, Code: nodes.CodeUnreachable}
		switch {
		case n.Hidden || slices.Contains(answered, m.Node):
			continue
		case n.State != cluster.Up && (n.Missing || mayHaveShare(n)):
			m.Reason = nodes.ErrDown.Error()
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
