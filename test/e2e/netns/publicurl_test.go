//go:build e2e

package netns

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestCheckTriesThePublicURL: fjord check names the step at which a client fails, and keeps its status.
func TestCheckTriesThePublicURL(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	server, stranger := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.2/24")
	testkit.StartDNS(t, server, "--local=/test/") // a name server that does not respond would be an error
	certificate, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	roots := testkit.WriteCertificate(t, certificate, key, 1, "n1.test")

	const token = "b7Qz9mP2c41e8d07a5f3"
	for _, h := range []*testkit.Host{server, stranger} {
		testkit.StartFjord(t, testkit.FjordOptions{Host: h, IP: h.Addr(), Env: map[string]string{
			"FJ_IP": "0.0.0.0", "FJ_HOST": "n1.test:8080", "FJ_WEBRTC_USED": "false", "FJ_SERVER_API_TOKEN": token,
			"FJ_SSL_CERT_PATH": certificate, "FJ_SSL_KEY_PATH": key,
		}}).OverHTTPS("n1.test", roots).WaitUp(t)
	}

	check := func(trusted, want string) {
		t.Helper()
		out, err := server.Try("env", "SSL_CERT_FILE="+trusted, "FJ_SSL_CERT_PATH="+certificate, "FJ_SSL_KEY_PATH="+key,
			testkit.Binary(t), "check", "--port=8080", "--server-api-token="+token)
		warns := strings.Contains(out, "public URL") || strings.Contains(out, "cannot use")
		if err != nil || !strings.Contains(out, want) || warns != (want != "") {
			t.Errorf("want status 0 and %q, got %v:\n%s", want, err, out)
		}
	}

	server.SetHosts("192.0.2.1 n1.test")
	check(certificate, "")
	check("/dev/null", "cannot use https://n1.test:8080 (certificate). This machine does not trust")

	server.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\nadd rule inet cut in ip daddr 192.0.2.1 tcp dport 8080 reject with tcp reset\n")
	check(certificate, "cannot use https://n1.test:8080 (port). Nothing listens at 192.0.2.1:8080")

	server.SetHosts("192.0.2.2 n1.test")
	check(certificate, "(DNS). Another Fjord server responds")

	stranger.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\nadd rule inet cut in tcp dport 8080 drop\n")
	check(certificate, "cannot verify the public URL (port). There is no response from 192.0.2.2:8080.\n  Behind a NAT")

	server.SetHosts("127.0.0.1 localhost")
	check(certificate, "(DNS). The name n1.test does not resolve")
}
