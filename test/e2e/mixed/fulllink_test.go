//go:build e2e

package mixed

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestFullLinkIsAvoided: viewers of 1 Mbit/s fill a node's link, and the next one gets the other node.
func TestFullLinkIsAvoided(t *testing.T) {
	c := spanlab.StartN(t, 2, map[string]string{"FJ_DIST_NODES": "n1@10.77.0.1 n2@10.77.0.2", "FJ_REGION": "site", "FJ_PEER_HOST": ""})
	room, full, idle, _ := c.Room("")
	c.Join(full, room, &sfupeer.Source{ID: "camera", Kind: "video", Codec: "VP8", Packets: 4, Size: 1000})
	for range 8 {
		c.Join(full, room).Sees("camera")
	}
	for _, node := range full.Seats(room) {
		if node != full.Name {
			t.Fatalf("a peer is on %s before the link is full", node)
		}
	}
	full.Throttle(4000)
	began := time.Now()
	full.WaitLog(t, 30*time.Second, `cause=link \[warning\] this node cannot keep up`)
	t.Log("reported after", time.Since(began))

	late := c.Join(full, room)
	late.Sees("camera")
	testkit.Within(t, spanlab.Limit, "the new viewer is on the idle node", func() bool { return idle.Seats(room)[late.Peer.ID] == idle.Name })
}
