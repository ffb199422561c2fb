//go:build e2e && bench

package browser

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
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

// watchAudio keeps the longest time in which no connection of a page has decoded audio, and counts the polls since.
const watchAudio = `void (async () => {
	const counts = new Map();
	let last = performance.now();
	Object.assign(globalThis, { gapMs: 0, pollsSinceGap: 0 });

	const poll = async (connection) => {
		for (const { type, kind, id, jitterBufferEmittedCount: count = 0 } of (await connection.getStats()).values()) {
			const key = connections.indexOf(connection) + id;
			if (type !== "inbound-rtp" || kind !== "audio" || count <= (counts.get(key) ?? 0)) continue;
			counts.set(key, count);

			const now = performance.now();
			pollsSinceGap = now - last > 500 ? 0 : pollsSinceGap + 1;
			gapMs = Math.max(gapMs, now - last);
			last = now;
		}
	};
	setInterval(() => connections.filter((c) => c.connectionState === "connected").forEach((c) => poll(c).catch(() => {})), 50);
})()`

// TestBenchAnnouncedHosts prints the gap in a listener's audio when the machine with its websocket and its media goes silent,
// at an RTT of 60 ms. The servers are from fjord init, and the speaker is on another one. Use -count=5 for a median.
func TestBenchAnnouncedHosts(t *testing.T) {
	for _, c := range []struct {
		name, browser string
		connect       func(*testkit.Lab, string, netem.Shape) *testkit.Host
	}{
		{"chromium", "chromium", (*testkit.Lab).AddBehindLink},
		{"without UDP", "chromium", (*testkit.Lab).AddBehindFirewall},
		{"firefox", "firefox", (*testkit.Lab).AddBehindLink},
	} {
		t.Run(c.name, func(t *testing.T) {
			in := newInstallation(t, "https://"+clusterName, 3)
			provokes(t, sessionLost, mediaFailed, networkLost)
			in.formCluster()

			far := c.connect(in.Lab.Lab, "192.0.2.11/24", cleanPath())
			ana := in.enter(in.verifyingBrowser(c.browser, far, in.servers[0]), "Ana", "{}", 2)
			in.enter(in.verifyingBrowser("chromium", in.client, in.servers[1]), "Ben", "{}", 2)
			ana.hears("Ben")

			ana.do("evaluate", map[string]any{"code": watchAudio}, nil)
			ana.until("the audio is steady", "pollsSinceGap > 60")
			ana.do("evaluate", map[string]any{"code": "gapMs = 0"}, nil)

			in.servers[0].goSilent()
			ana.until("the audio has returned", "gapMs > 500 && pollsSinceGap > 100")

			var gapMs float64
			ana.do("evaluate", map[string]any{"code": "gapMs"}, &gapMs)
			t.Logf("the gap in the audio: %.1f s", gapMs/1000)
		})
	}
}
