//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// goSilent drops all packets of the server's machine, as a loss of power does.
func (s *namedServer) goSilent() {
	s.Host.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; policy drop; }\n" +
		"add chain inet cut out { type filter hook output priority 0; policy drop; }\n")
}

// joinThrough has a page call the client's join with a list of addresses.
func (c *namedCluster) joinThrough(b *bridge, name string, addresses ...string) *visitor {
	var added struct{ Data struct{ Token string } }
	out, err := c.request(c.servers[0], "/room/"+c.room+"/peer", "--json", `{"type":"webrtc","options":{}}`)
	if err != nil || json.Unmarshal([]byte(out), &added) != nil {
		c.t.Fatalf("add a peer: %v: %s", err, out)
	}
	page := b.openWith(c.t, map[string]any{"url": "https://" + clusterName + "/readyz", "width": 480, "height": 360, "script": `() => {
		(` + tinyDevices + `)();
		globalThis.connections = [];
		globalThis.RTCPeerConnection = class extends RTCPeerConnection {
			constructor(configuration) {
				super(configuration);
				connections.push(this);
			}
		};
	}`})
	page.do("evaluate", map[string]any{"code": fmt.Sprintf(`import("/client.js").then(async ({ join }) => {
		const call = await join(%q.split(" "), %q);
		call.show(document.body);
		await Promise.all([call.camera.start(), call.microphone.start()]);
	})`, strings.Join(addresses, " "), added.Data.Token)}, nil)
	return &visitor{dashboard: page, name: name}
}

// A client that has a name for each node returns within 5 s over TLS, whether its node is killed or its machine
// goes silent. The node has the client's websocket and its media.
//
//fjord:soak its limit needs an idle machine; client/test has the same cases on simulated time
func TestClientLeavesALostMachine(t *testing.T) {
	provokes(t, sessionLost, mediaFailed)
	c := startNamedCluster(t, "FJ_REGION") // a peer's media then stay on its signaling node
	var names []string
	for i, s := range c.servers {
		names = append(names, fmt.Sprintf("node%d.example.com", i+1))
		c.Point(names[i], s.Host.Addr())
	}
	h := addRouted(c.Lab, "192.0.2.11/24")
	b := startBridgeUnder(t, "chromium", "dashboard.mjs", h, h.Under())
	t.Cleanup(b.close)
	c.ana, c.ben = c.joinThrough(b, "Ana", names...), c.joinThrough(b, "Ben", names[2])
	c.decodes()

	returns := func(fault string, inject func()) {
		c.ana.do("evaluate", map[string]any{"code": "(connections.length = 0, globalThis.marks = {})"}, nil)
		inject()
		began := time.Now()
		testkit.Deadline(t, 5*time.Second, "Ana decodes media on a new connection after "+fault, paced(func() (decoded bool) {
			c.ana.do("evaluate", map[string]any{"code": decodedSince}, &decoded)
			return decoded
		}))
		t.Logf("%.1f s after %s, Ana has decoded 0.5 s of media", time.Since(began).Seconds(), fault)
		c.decodes()
	}
	first, second := c.servers[0], c.servers[1]
	returns("a kill", func() { first.process.Kill(t) })
	c.start(first)
	c.waitComplete()
	returns("silence", second.goSilent)
}
