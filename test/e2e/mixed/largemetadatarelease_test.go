//go:build e2e

package mixed

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The release is once the media node, and once the node that forwards websockets to it.
func TestLargeMetadataBesideTheRelease(t *testing.T) {
	t.Parallel()
	release := testkit.ReleaseBinary(t)
	for _, older := range []string{"n1@10.77.0.1", "n2@10.77.0.2"} {
		realSubtest(t, older, func(t *testing.T) {
			l := startMetadataLab(t, 6, func(n *spanlab.Node) {
				if n.Name == older {
					n.Binary = release
				}
			})
			for _, n := range l.Nodes {
				l.enter(n, l.setMetadata(n))
			}
		})
	}
}
