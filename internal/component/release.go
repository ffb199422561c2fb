package component

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// These requests between nodes have no content. A node responds to those of its own release and of earlier ones.
const (
	// Release060 is missing on a node that cannot run several recordings in a room, and does not know
	// HeadersField, an endpoint's path or its own bucket without keys.
	Release060 = "egress_release_2"
	// Release080 is missing on a node that does not know the egress of segments, participants and tracks,
	// or Google Cloud Storage.
	Release080 = "egress_release_3"
)

// OlderNode names a connected node that lacks the request of a release; "": there is none.
func OlderNode(ctx context.Context, cluster nodes.Cluster, release string) string {
	for _, reply := range cluster.AskAll(ctx, release, []byte("{}")) {
		if errors.Is(reply.Err, nodes.ErrUnsupported) && !errors.Is(reply.Err, nodes.ErrFishjam) { // no room moves to Fishjam
			return reply.Node
		}
	}
	return ""
}
