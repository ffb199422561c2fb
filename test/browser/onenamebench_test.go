//go:build e2e && bench

package browser

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// signalingNode returns the server that has accepted the only peer so far.
func (c *namedCluster) signalingNode() *namedServer {
	return slices.MaxFunc(c.servers, func(a, b *namedServer) int {
		const line = "New incoming peer WebSocket"
		return strings.Count(a.process.Log(), line) - strings.Count(b.process.Log(), line)
	})
}

// TestBenchOneName prints how long a call takes to recover without a balancer, when the node with
// its websockets and its media is lost. The browser has IPv4 only, and the name server rotates the records.
func TestBenchOneName(t *testing.T) {
	provokes(t, sessionLost, mediaFailed, networkLost)
	for event, hit := range map[string]func(*namedCluster, *namedServer){
		"killed": func(c *namedCluster, s *namedServer) { s.process.Kill(c.t) },
		"silent": func(_ *namedCluster, s *namedServer) { s.goSilent() },
	} {
		for _, browser := range bothBrowsers {
			t.Run(event+"/"+browser, func(t *testing.T) {
				c := startNamedCluster(t, "FJ_REGION") // a peer's media then stay on its signaling node
				h := addRouted(c.Lab, "192.0.2.11/24")
				c.ana = c.join("Ana", browser, h)
				affected := c.signalingNode()
				other := addRouted(c.Lab, "192.0.2.12/24")
				other.SetHosts("127.0.0.1 localhost", c.servers[(slices.Index(c.servers, affected)+1)%3].Host.Addr()+" "+clusterName)
				c.ben = c.join("Ben", "chromium", other)
				c.decodes()
				hit(c, affected)
				began := time.Now()
				c.ana.do("evaluate", map[string]any{"code": "(connections.length = 0, globalThis.marks = {})"}, nil)
				for decoded := false; !decoded; time.Sleep(100 * time.Millisecond) {
					if time.Since(began) > 4*time.Minute {
						t.Fatal("the call has not recovered in 4 minutes")
					}
					c.ana.do("evaluate", map[string]any{"code": decodedSince}, &decoded)
				}
				t.Logf("recovered, and decoded 0.5 s of media, after %.1f s", time.Since(began).Seconds())
			})
		}
	}
}
