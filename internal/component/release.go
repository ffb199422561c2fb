package component

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// EgressReleaseRequest is a request between nodes that release 0.5.0 lacks. A node that responds to it runs several
// recordings in a room, and knows HeadersField, an endpoint's path and its own bucket without keys.
const EgressReleaseRequest = "egress_release_2"

// OlderNode names a connected node that lacks EgressReleaseRequest; "": there is none.
func OlderNode(ctx context.Context, cluster nodes.Cluster) string {
	for _, reply := range cluster.AskAll(ctx, EgressReleaseRequest, []byte("{}")) {
		if errors.Is(reply.Err, nodes.ErrUnsupported) && !errors.Is(reply.Err, nodes.ErrFishjam) { // no room moves to Fishjam
			return reply.Node
		}
	}
	return ""
}
