//go:build e2e

package netns

import (
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Two of a name's three servers run, one behind a NAT without hairpinning. Each finds its own records,
// and fjord check --media works from IPv4 and from a machine with only IPv6.
func TestOwnMediaAddressesBehindNAT(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	cert, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	roots := testkit.WriteCertificate(t, cert, key, 1, domain)
	start := func(h *testkit.Host) *testkit.Fjord {
		h.SetHosts("192.0.2.1 "+domain, "192.0.2.2 "+domain, "192.0.2.3 "+domain, "2001:db8::1 "+domain)
		return testkit.StartFjord(t, testkit.FjordOptions{Host: h, Env: map[string]string{
			"FJ_DOMAIN": domain, "FJ_PORT": "443", "FJ_SSL_CERT_PATH": cert, "FJ_SSL_KEY_PATH": key, "FJ_WEBRTC_TURN_TCP_PORT": "3478",
			"FJ_DIST_ENABLED": "true", "FJ_DIST_MODE": "name", "FJ_DIST_NODE_NAME": "f@" + h.Addr(), "FJ_DIST_COOKIE": "lab", "FJ_DIST_EPMD": "embedded",
		}}).OverHTTPS(domain, roots).WaitUp(t)
	}
	start(lab.AddHost("192.0.2.1/24", "2001:db8::1/64"))
	router := lab.AddHost("192.0.2.2/24")
	inside := lab.AddInside(router, "10.0.0.1/24", "10.0.0.2/24")
	lab.Publish(router, inside, 443, 3478, 50000)
	logs(t, start(inside).Process, "The media address is now 192.0.2.2")

	for _, c := range []struct{ client, server, want string }{
		{client: "2001:db8::9/64", server: "2001:db8::1", want: "[2001:db8::1]"},
		{client: "192.0.2.9/24", server: "192.0.2.2", want: "192.0.2.2"},
	} {
		h := lab.AddHost(c.client)
		h.Run("ip", "route", "add", "10.0.0.0/8", "dev", "eth0") // the private address stays silent
		h.SetHosts(c.server + " " + domain)
		out := h.Run("env", "SSL_CERT_FILE="+cert, "FJ_SERVER_API_TOKEN="+testkit.Token, testkit.Binary(t), "check", "--media=https://"+domain)
		if want := fmt.Sprintf(`(?s)ok +media over UDP, at %s:50000.*ok +media over TCP, at %[1]s:3478.*ok +media over TLS`, regexp.QuoteMeta(c.want)); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("from %s:\n%s", c.client, out)
		}
	}
}
