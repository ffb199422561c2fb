//go:build e2e

package kubernetes

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestHTTPS: pods with a certificate pass their probes, and a call outlasts SIGTERM.
func TestHTTPS(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "2024", render(t, "2024", secrets+`
tls: {secretName: tls}
publicAddresses: {node-1: 10.77.0.1, node-2: 10.77.0.2}
publicHosts: {node-1: node-1.example.com, node-2: node-2.example.com}
oldSecrets: true
oldApiToken: the-old-token
env: {FJ_MAX_ROOMS: 1000000}
`))
	m := c.meet("https://" + serviceHost + ":8080")
	testkit.Within(t, time.Second, "the old token is accepted", func() bool {
		status, _ := c.pods[0].get("/room", "the-old-token")
		return status == http.StatusOK
	})

	owner := c.pods[0]
	if m.owner != "https://node-1.example.com:8080" {
		owner = c.pods[1]
	}
	owner.Signal(t, syscall.SIGTERM)
	testkit.Within(t, time.Second, "the draining pod is live, but not ready", func() bool { return !owner.ready() && owner.live() })
	m.flows()
	if next := c.meet("https://" + serviceHost + ":8080"); next.owner == m.owner {
		t.Errorf("the draining pod at %s got a new room", m.owner)
	}
	for _, p := range c.pods {
		p.Kill(t) // they would drain for an hour
	}
}

// TestPodNetwork: without hostNetwork, with the user's own secrets and volumes.
func TestPodNetwork(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "media", render(t, "media", `
hostNetwork: false
existingSecret: mine
oldSecrets: true
drainSeconds: 0
envFrom: [{secretRef: {name: more}}]
env:
  FJ_COMPONENTS_USED: file hls
  FJ_MIN_FREE_DISK: 256
  FJ_CHECK_ORIGIN: app.example.com
  FJ_MAX_ROOMS: {valueFrom: {secretKeyRef: {name: mine, key: rooms}}}
extraVolumes: [{name: sources, configMap: {name: sources}}]
extraVolumeMounts: [{name: sources, mountPath: /app/fishjam_resources/file_component_sources}]
`)+secret("mine", "api-token", apiToken+"\n", "api-token-old", "the-old-token\n", "cookie", "the-cookie-of-this-test", "key-base", "the-key-of-this-test", "rooms", "5")+
		secret("more", "FJ_GIT_COMMIT", "from-envFrom")+
		"---\n{kind: ConfigMap, metadata: {name: sources}}\n")
	m := c.meet("http://" + serviceHost + ":8080")
	p := c.pods[0]
	if status, body := p.get("/health", "the-old-token"); status != http.StatusOK || !strings.Contains(body, "from-envFrom") {
		t.Errorf("with the old token: %d %s", status, body)
	}

	c.post(m.owner+"/room/"+m.room+"/component", `{"type":"hls","options":{"persistent":true}}`, new(any))
	testkit.Within(t, 5*time.Second, "the stream has its directory on a pod's volume", func() bool {
		return slices.ContainsFunc(c.pods, func(p *pod) bool {
			found, _ := filepath.Glob(filepath.Join(p.volume("files"), "fishjam_resources", "*", m.room))
			return len(found) > 0
		})
	})
	if metrics := p.metrics(); !strings.Contains(metrics, "\nfjord_disk_min_free_bytes 2.68435456e+08\n") {
		t.Errorf("FjordDiskLow has no threshold: %q", regexp.MustCompile(`(?m)^fjord_disk.*`).FindAllString(metrics, -1))
	}

	portForward := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return p.network.Dial(ctx, network, "127.0.0.1:"+p.port("api"))
	}}}
	for origin, allowed := range map[string]bool{"http://localhost:8080": true, "https://app.example.com": true, "https://other.example.com": false} {
		options := &websocket.DialOptions{HTTPClient: portForward, HTTPHeader: http.Header{"Origin": {origin}}}
		socket, _, err := websocket.Dial(t.Context(), "ws://localhost:8080/socket/peer/websocket", options)
		if err == nil {
			socket.CloseNow()
		}
		if (err == nil) != allowed {
			t.Errorf("a websocket from %s through a port-forward: %v", origin, err)
		}
	}
}

// TestStateIsOnTheClaim: a replaced pod keeps only its claim, and has its persistent room again.
func TestStateIsOnTheClaim(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "media", render(t, "media", secrets+`
replicas: 1
drainSeconds: 0
persistence: {enabled: true}
`))
	c.post("http://"+serviceHost+":8080/room", `{"roomId":"weekly","persistent":true}`, new(any))
	p := c.pods[0]
	p.Kill(t)
	p.startWith(map[string]string{"files": p.volume("files")})
	p.waitReady()
	if status, body := p.get("/room/weekly", apiToken); status != http.StatusOK {
		t.Errorf("%d %s", status, body)
	}
}

// TestPort443: a pod that is not root serves port 443.
func TestPort443(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "media", render(t, "media", secrets+`
replicas: 1
drainSeconds: 0
hostNetwork: false
ports: {api: 443}
tls: {secretName: tls}
publicHosts: {node-1: node-1.example.com}
`))
	c.meet("https://node-1.example.com")
}

// TestBlockedMediaPort: the metrics of a machine whose UDP port is closed are those on which FjordNoMedia fires.
func TestBlockedMediaPort(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "media", render(t, "media", secrets+"replicas: 1\ndrainSeconds: 0\n"))
	p := c.pods[0]
	p.machine.Nft("add table ip firewall\nadd chain ip firewall in { type filter hook input priority 0; }\nadd rule ip firewall in udp dport 50000 drop\n")
	m := c.newMeeting("http://" + serviceHost + ":8080")
	expected := regexp.MustCompile(`(?s)\nfjord_sfu_peer_packets_total 0\n.*\nfjord_sfu_unmuted_peer_tracks [1-9]`)
	testkit.Within(t, 5*time.Second, "a peer publishes, and nothing arrives", func() bool { return m.connect(1) && expected.MatchString(p.metrics()) })
}

// secret is the manifest of a Secret with keys and values.
func secret(name string, pairs ...string) string {
	manifest := fmt.Sprintf("\n---\napiVersion: v1\nkind: Secret\nmetadata: {name: %s}\ndata:\n", name)
	for i := 0; i < len(pairs); i += 2 {
		manifest += fmt.Sprintf("  %s: %q\n", pairs[i], base64.StdEncoding.EncodeToString([]byte(pairs[i+1])))
	}
	return manifest
}

// TestSpanningBehindIngress uses the manual's values.
func TestSpanningBehindIngress(t *testing.T) {
	t.Parallel()
	values := testkit.Block(t, "docs/operate/kubernetes.md", "Spanning rooms", "yaml")
	callSurvivesRollout(t, "https://"+ingressHost, values+"hostNetwork: false\n")
}

func TestSpanningBehindService(t *testing.T) {
	t.Parallel()
	callSurvivesRollout(t, "https://"+serviceHost, `
spanning: {enabled: true, host: `+serviceHost+`}
service: {type: LoadBalancer, port: 443}
tls: {secretName: tls}
publicHosts: {node-1: node-1.example.com, node-2: node-2.example.com, node-3: node-3.example.com}
`)
}

// callSurvivesRollout replaces every pod during a call, as a StatefulSet does.
func callSurvivesRollout(t *testing.T, api, values string) {
	replicas, rollouts := 2, 1
	if testkit.Soak() {
		replicas, rollouts = 3, 5
	}
	// With a region for each machine, media stays on the pod that a client connects to, and crosses a trunk.
	values += fmt.Sprintf("replicas: %d\ndrainSeconds: 1\nenv: {FJ_REGION: $(MACHINE)}\n", replicas)
	c := startCluster(t, "media", render(t, "media", secrets+values))
	c.waitTrunks()
	m := c.meet(api)
	for _, p := range m.members {
		if p.url != api {
			t.Errorf("a client is sent to %s, want %s", p.url, api)
		}
	}
	for range rollouts {
		for _, p := range slices.Backward(c.pods) {
			p.Signal(t, syscall.SIGTERM)
			if code := p.WaitExit(t, 30*time.Second); code != 0 {
				t.Fatalf("%s exited with %d", p.name, code)
			}
			m.flows()
			p.start()
			p.waitReady()
			if status, body := p.get("/room/"+m.room, apiToken); status == http.StatusNotFound {
				t.Fatalf("%s is ready without the room: %s", p.name, body)
			}
			c.waitTrunks()
		}
	}
	m.flows()
}

// waitTrunks stands in for minReadySeconds.
func (c *cluster) waitTrunks() {
	c.t.Helper()
	for _, p := range c.pods {
		testkit.Within(c.t, 10*time.Second, p.name+" has all trunks", func() bool {
			return strings.Contains(p.metrics(), fmt.Sprintf("\nfjord_trunks{state=\"up\"} %d\n", len(c.pods)-1))
		})
	}
}
