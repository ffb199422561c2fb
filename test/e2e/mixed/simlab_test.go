package mixed

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// The addresses are on loopback, so a node that ignores the refusal reaches no other machine.
func TestSimulatedNodeRefusesTheRealNetwork(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		for _, env := range []map[string]string{
			{"FJ_CLUSTER_SERVERS": "127.0.0.1 127.0.0.2", "FJ_CLUSTER_SECRET": rand.Text() + rand.Text()},
			{"FJ_COMPONENTS_USED": "rtsp"},
		} {
			node := testkit.StartFjord(t, testkit.FjordOptions{Env: env})
			if node.WaitExit(t, time.Second) != 1 || !strings.Contains(node.Log(), "would use the real network") {
				t.Errorf("%v: %s", env, node.Log())
			}
		}
	})
}
