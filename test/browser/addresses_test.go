//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Two nodes share a name. Firefox can reach only TCP 443, and its turns: URL leads to the second node,
// while its media node is the first, behind a local proxy. Chromium has only IPv6. Then both move.
//
//fjord:soak two browsers on rare networks; TestTransports covers the transports
func TestMediaAddressesOfASharedName(t *testing.T) {
	overlap(t, heavy)
	testkit.NeedTools(t, "haproxy", "curl")
	lab, dir := testkit.NewLab(t), t.TempDir()
	const name = "call.example.com"
	cert, key, proxy := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "haproxy.cfg")
	roots := testkit.WriteCertificate(t, cert, key, 1, name)
	if err := os.WriteFile(proxy, []byte("listen tls\n mode tcp\n bind :::443 v4v6\n server fjord 127.0.0.1:8443\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(i int, ip, port string) (*testkit.Host, *testkit.Fjord) {
		h := lab.AddHost(fmt.Sprintf("192.0.2.%d/24", i), fmt.Sprintf("2001:db8::%d/64", i))
		h.SetHosts("192.0.2.1 "+name, "192.0.2.2 "+name, "2001:db8::1 "+name, "2001:db8::2 "+name)
		return h, testkit.StartFjord(t, testkit.FjordOptions{Host: h, Env: map[string]string{
			"FJ_DOMAIN": name, "FJ_HOST": name, "FJ_IP": ip, "FJ_PORT": port, "FJ_SSL_CERT_PATH": cert, "FJ_SSL_KEY_PATH": key, "FJ_CHECK_ORIGIN": "false",
			"FJ_WEBRTC_TURN_IP": name + ",10.0.0.9", // no client reaches the private address
			"FJ_DIST_ENABLED":   "true", "FJ_DIST_MODE": "name", "FJ_DIST_NODE_NAME": "f@" + h.Addr(), "FJ_DIST_COOKIE": "lab", "FJ_DIST_EPMD": "embedded",
			"FJ_DIST_NODES": "f@192.0.2.1 f@192.0.2.2", "FJ_ROOM_ROUTING": "spanning", "FJ_REGION": fmt.Sprint("r", i), "FJ_SECRET_KEY_BASE": strings.Repeat("lab", 22),
		}}).OverHTTPS(name, roots)
	}
	firstHost, first := start(1, "127.0.0.1", "8443")
	secondHost, second := start(2, "0.0.0.0", "443")
	testkit.Start(t, testkit.Command{Name: "haproxy", Path: "haproxy", Args: []string{"-db", "-n", "100", "-f", proxy}, Host: firstHost})

	six, strict := lab.AddHost("2001:db8::10/64"), lab.AddHost("192.0.2.11/24")
	six.Run("ip", "-6", "route", "add", "default", "dev", "eth0") // browsers look for one
	strict.Run("ip", "route", "add", "default", "dev", "eth0")
	strict.Nft("table inet firewall {\n chain input { type filter hook input priority 0; udp sport 50000 drop; }\n}\n")
	six.SetHosts("127.0.0.1 localhost", "2001:db8::1 first.example.com", "2001:db8::2 "+name)
	strict.SetHosts("127.0.0.1 localhost", "192.0.2.1 first.example.com", "192.0.2.2 "+name)
	onSix, onStrict := browserOn(t, six, "chromium"), browserOn(t, strict, "firefox")

	testkit.Within(t, joinLimit, "the cluster is ready", func() bool { return first.Ready() && second.Ready() && first.NodesInCluster() == 2 })
	m := &meeting{t: t, node: first, room: first.MustPostRoom(t, "").ID}
	atFirst := strictNetwork{domain: "first.example.com"}
	ipv6, tlsOnly := atFirst.join(m, onSix, ownSDK, "ipv6"), atFirst.join(m, onStrict, ownSDK, "tls")
	ofIPv6, ofTLS := ipv6.both(), tlsOnly.both()
	check := func(node int, h *testkit.Host) {
		testkit.Within(t, mediaLimit, "the node counts its peers", func() bool {
			metrics := h.Run("curl", "-s", "http://127.0.0.1:9568/metrics")
			return strings.Contains(metrics, `fjord_sfu_peers{transport="tls"} 1`) && strings.Contains(metrics, `fjord_sfu_peers{transport="udp"} 1`)
		})
		want := fmt.Sprintf("turn:192.0.2.%d:50000?transport=udp turn:[2001:db8::%[1]d]:50000?transport=udp turn:10.0.0.9:50000?transport=udp turns:%s:443?transport=tcp", node, name)
		for p, relay := range map[*page]string{ipv6: "udp", tlsOnly: "tls"} {
			p.until(mediaLimit, "uses "+relay+" of "+want, func(v view) bool { return v.Relay == relay && strings.Join(v.ICEServers, " ") == want })
		}
		ipv6.progress(ofTLS...)
		tlsOnly.progress(ofIPv6...)
	}
	check(1, firstHost)
	published := atFirst.join(m, onSix, newest.sdk, "published") // it stays at its signaling node
	published.progress(ofTLS...)
	if status, body, err := first.Do(http.MethodPost, "/drain", `{"stay":true,"move":true}`); err != nil || status >= 300 {
		t.Fatalf("drain: %d %s %v", status, body, err)
	}
	check(2, secondHost)
	published.progress(ofTLS...)
}
