package mixed

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestCallPageNamesItsFrameOrigins(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		n := spanlab.StartN(t, 1, map[string]string{"FJ_DIST_NODES": "", "FJ_PEER_HOST": "", "FJ_CALL_FRAME_ORIGINS": "a.example *.b.example"}).Nodes[0]
		response, err := n.Client().Get(n.API + "/call")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if policy := response.Header.Get("Content-Security-Policy"); !strings.HasSuffix(policy, "frame-ancestors https://a.example https://*.b.example") {
			t.Errorf("the call page has the policy %q", policy)
		}
	})
}

// A simulated kernel reports no send queue, so the only evidence is loss in several rooms.
func TestNodeNoticesLossInAllItsRooms(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := spanlab.StartN(t, 1, map[string]string{"FJ_DIST_NODES": "", "FJ_PEER_HOST": ""})
		n := c.Nodes[0]
		for range 3 {
			room := n.MustPostRoom(t, "").ID
			c.Join(n, room, spanlab.Audio("microphone"))
			c.Join(n, room).Sees("microphone")
		}
		n.Host.Simulated.SetLink(c.Clients.Simulated, netem.Shape{Delay: testkit.LANDelay, Loss: 25})
		n.WaitLog(t, 30*time.Second, `cause=link \[warning\] this node cannot keep up`)
	})
}
