//go:build e2e

package browser

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

const clusterName = "call.example.com"

// namedCluster is the README's cluster: three servers under one DNS name, without a balancer.
type namedCluster struct {
	*acmelab.Lab
	t          *testing.T
	servers    []*namedServer
	command    string
	capture    *testkit.Capture
	room, link string
	ana, ben   *visitor
}

type namedServer struct {
	testkit.Terminal
	process *testkit.Process
}

// addRouted adds a host with default routes, which browsers and Fjord look for.
func addRouted(lab *acmelab.Lab, addresses ...string) *testkit.Host {
	h := lab.AddHost(addresses...)
	for _, a := range h.Addresses {
		h.Run("ip", map[bool]string{true: "-4", false: "-6"}[a.Is4()], "route", "add", "default", "dev", "eth0")
	}
	return h
}

// startNamedCluster follows the README from one server to three. The link is made on the first alone.
// Each of own is a variable whose value is a server's address.
func startNamedCluster(t *testing.T, own ...string) *namedCluster {
	t.Helper()
	c := &namedCluster{Lab: acmelab.New(t, acmelab.Options{}), t: t}
	c.CAHost.Run("ip", "addr", "replace", "2001:db8::53/64", "dev", "eth0", "nodad")
	var hosts []*testkit.Host
	var records []string
	for i := 1; i <= 3; i++ {
		h := addRouted(c.Lab, fmt.Sprintf("192.0.2.%d/24", i), fmt.Sprintf("2001:db8::%d/64", i))
		hosts, records = append(hosts, h), append(records, h.Addr(), h.Addresses[1].String())
		s := &namedServer{Terminal: c.Server(h)}
		for _, variable := range own {
			s.Env = append(s.Env, variable+"="+h.Addr())
		}
		c.servers = append(c.servers, s)
	}
	c.capture = testkit.CaptureBetween(t, hosts...)
	first := c.servers[0]
	c.Point(clusterName, records[:2]...)
	c.command = c.Follow(first.Terminal, testkit.Doc(t, "docs/operate/https.md", "Set the variables yourself", 3))
	c.start(first)
	c.WaitReady(c.CAHost, "https://"+clusterName)
	c.invite(first)

	c.Follow(first.Terminal, testkit.Doc(t, "docs/cluster/one-name.md", "Set the variables yourself", 3))
	c.stop(first)
	c.start(first)
	for _, s := range c.servers[1:] {
		s.SaveSettings(t, first.Settings(t))
		c.start(s)
	}
	c.Point(clusterName, records...)
	c.waitComplete()
	return c
}

func (c *namedCluster) start(s *namedServer) { s.process = s.Type(c.t, c.command) }

func (c *namedCluster) stop(s *namedServer) {
	s.process.Signal(c.t, syscall.SIGTERM)
	s.process.WaitExit(c.t, time.Minute)
}

// request verifies the server's certificate, which the test's browsers do not.
func (c *namedCluster) request(s *namedServer, path string, args ...string) (string, error) {
	return c.Curl(c.CAHost, append(args, "--fail-with-body", "-H", "authorization: Bearer "+c.Token,
		"--resolve", clusterName+":443:"+s.Host.Addr(), "https://"+clusterName+path)...)
}

func (c *namedCluster) invite(s *namedServer) {
	var response struct {
		Data struct {
			Room struct{ ID string }
			URL  string
		}
	}
	post := func(path, body string) {
		out, err := c.request(s, path, "--json", body)
		if err != nil || json.Unmarshal([]byte(out), &response) != nil {
			c.t.Fatalf("POST %s: %v: %s", path, err, out)
		}
	}
	post("/room", `{"persistent":true}`)
	post("/room/"+response.Data.Room.ID+"/invitation", "{}")
	c.room, c.link = response.Data.Room.ID, response.Data.URL
}

// waitComplete waits until each server is ready, and has relay links to both others.
func (c *namedCluster) waitComplete() {
	c.t.Helper()
	for _, s := range c.servers {
		testkit.Within(c.t, time.Minute, s.Host.Addr()+" is ready and connected", paced(func() bool {
			if metrics, _ := c.Curl(s.Host, "http://127.0.0.1:9568/metrics"); !strings.Contains(metrics, `fjord_trunks{state="up"} 2`) {
				return false
			}
			_, err := c.request(s, "/readyz")
			return err == nil
		}))
	}
}

// tinyDevices saves the CPU time of large frames and of audio processing.
const tinyDevices = `() => {
	if (!navigator.mediaDevices) return;
	const { getUserMedia } = MediaDevices.prototype;
	MediaDevices.prototype.getUserMedia = function ({ audio, video }) {
		return getUserMedia.call(this, {
			audio: audio && { echoCancellation: false, noiseSuppression: false, autoGainControl: false },
			video: video && { width: 320, height: 180, frameRate: 10 },
		});
	};
}`

func (c *namedCluster) join(name, browser string, h *testkit.Host) *visitor {
	b := startBridgeUnder(c.t, browser, "dashboard.mjs", h, h.Under())
	c.t.Cleanup(b.close)
	v := &visitor{dashboard: b.openWith(c.t, map[string]any{"url": c.link, "width": 480, "height": 360, "script": tinyDevices}), name: name}
	v.join("camera")
	return v
}

// call has Ana join in Chromium with IPv6 only, and Ben in Firefox with IPv4 only.
func (c *namedCluster) call() {
	ipv6, ipv4 := addRouted(c.Lab, "2001:db8::10/64"), addRouted(c.Lab, "192.0.2.11/24")
	ipv6.SetResolver("2001:db8::53")
	c.ana, c.ben = c.join("Ana", "chromium", ipv6), c.join("Ben", "firefox", ipv4)
	c.decodes()
}

// decodedSince is true in a page whose open connections have decoded more video and audio, since
// globalThis.marks was cleared, than their jitter buffers held then.
const decodedSince = `(async () => {
	const kinds = (globalThis.kinds = new Set());
	for (const [n, connection] of connections.entries()) {
		if (connection.connectionState !== "connected") continue;
		// Firefox never settles getStats if the connection closes meanwhile.
		const timeout = new Promise((resolve) => setTimeout(resolve, 2000, []));
		for (const report of (await Promise.race([connection.getStats().catch(() => []), timeout])).values()) {
			if (report.type !== "inbound-rtp") continue;
			const seconds = report.kind === "video" ? report.framesDecoded / 10 : report.jitterBufferEmittedCount / 48000;
			if (seconds - (marks[n + report.id] ??= seconds || 0) >= 0.5) kinds.add(report.kind);
		}
	}
	return kinds.size === 2;
})()`

// decodes waits until both browsers have decoded another half second of audio and video.
func (c *namedCluster) decodes() {
	c.t.Helper()
	for _, v := range []*visitor{c.ana, c.ben} {
		v.do("evaluate", map[string]any{"code": "(globalThis.marks = {}, " + decodedSince + ")"}, nil)
	}
	for _, v := range []*visitor{c.ana, c.ben} {
		v.until("video is decoded", decodedSince+`.then(() => kinds.has("video"))`)
		v.until("audio is decoded", decodedSince)
	}
}

// secrets returns what no capture may show, by its description.
func (c *namedCluster) secrets() map[string]string {
	first := c.servers[0]
	secrets := map[string]string{"the room's id": c.room, "the API token": c.Token, "the secret": first.Setting(c.t, "FJ_CLUSTER_SECRET")}
	keys := 0
	err := filepath.WalkDir(first.Dir, func(path string, _ fs.DirEntry, _ error) error {
		text, _ := os.ReadFile(path) // a folder has none
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if strings.HasSuffix(block.Type, "PRIVATE KEY") {
				keys++
				secrets[path+" as DER"] = string(block.Bytes)
				secrets[path+" as PEM"] = base64.StdEncoding.EncodeToString(block.Bytes)[:64]
				secrets[path+" as base64"] = base64.StdEncoding.EncodeToString(text)[:128]
			}
		}
		return nil
	})
	if err != nil || keys == 0 {
		c.t.Fatalf("found %d private keys: %v", keys, err)
	}
	return secrets
}

// The README's cluster orders one certificate for its name and one for each address, keeps a call
// through a rolling restart and the kill of each node, and encrypts what its nodes exchange.
func TestClusterRecipe(t *testing.T) {
	provokes(t, sessionLost, mediaFailed)
	c := startNamedCluster(t)
	c.call()
	for i, s := range c.servers {
		if i == 1 { // a drain must end, although the name still leads browsers to the node
			s.Run(t, "fjord drain --move --env-file fjord.env")
			s.process.WaitExit(t, time.Minute)
		} else {
			c.stop(s)
		}
		c.start(s)
		c.decodes()
		c.waitComplete()
	}
	for _, v := range []*visitor{c.ana, c.ben} {
		if lines := unprovoked(v.bridge.console(t, v.page), nil); len(lines) > 0 {
			t.Errorf("the rolling restart has interrupted %s: %q", v.name, lines)
		}
	}
	for _, s := range c.servers {
		s.process.Kill(t)
		killed := time.Now()
		c.decodes()
		t.Logf("%.1f s after the kill of %s, both have decoded 0.5 s of media", time.Since(killed).Seconds(), s.Host.Addr())
		c.start(s)
		c.waitComplete()
	}
	c.ana.sees("Ben")
	c.ben.sees("Ana")
	c.ana.close()
	c.ben.close()

	if n := c.Issued(); n != 1+len(c.servers) {
		t.Errorf("the CA has issued %d certificates", n)
	}
	if tcp, udp := c.capture.Bytes(); tcp == 0 || udp == 0 {
		t.Errorf("the capture has %d bytes of distribution and %d of relay links", tcp, udp)
	}
	if len(c.capture.Find("\x00\x06zfjord")) == 0 {
		t.Error("the capture lacks the lookups at EPMD, which are not encrypted")
	}
	for what, secret := range c.secrets() {
		if flows := c.capture.Find(secret); len(flows) > 0 {
			t.Errorf("%s is readable in %q", what, flows)
		}
	}
}

// Without a balancer, a link may lead to a node that is still copying the rooms.
//
//fjord:soak a further test of the call page
func TestCallPageWaitsForItsNode(t *testing.T) {
	overlap(t, light)
	_, link := callLink(t, meet(t, newest, "").node, "", "")
	page := openDashboard(t, "about:blank").bridge.openWith(t, map[string]any{"url": link, "width": 480, "height": 360, "script": `() => {
		const original = fetch;
		globalThis.refused = ["/info", "/info", "/join", "/info"];
		globalThis.fetch = async (url, options) =>
			String(url).endsWith(refused[0]) && refused.shift() ? new Response("{}", { status: 503 }) : original(url, options);
	}`})
	v := &visitor{dashboard: page, name: "Ana"}
	v.join("")
	v.until("each refused request was retried", "refused.length === 0")
}
