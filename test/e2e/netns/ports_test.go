//go:build e2e

package netns

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestPortsFromElsewhere: fjord check --ports names what keeps clients on another
// machine from their media: the address that they are told, or a firewall.
func TestPortsFromElsewhere(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	server, people := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.9/24")
	env := map[string]string{"FJ_IP": "0.0.0.0", "FJ_HOST": "192.0.2.1:8080", "FJ_WEBRTC_TURN_TCP_PORT": "3478", "FJ_WEBRTC_TURN_IP": "127.0.0.1"}
	look := func(ok bool, want ...string) {
		t.Helper()
		out, err := people.Try(testkit.Binary(t), "check", "--ports=192.0.2.1:8080", "--server-api-token="+testkit.Token)
		for _, line := range want {
			if !strings.Contains(out, line+"\n") {
				t.Errorf("misses %q", line)
			}
		}
		if ok != (err == nil) || t.Failed() {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	f := testkit.StartFjord(t, testkit.FjordOptions{Host: server, IP: server.Addr(), Env: env}).WaitUp(t)
	look(false, "open    TCP 8080, for clients",
		"FAILED  UDP 50000, for clients: The server names 127.0.0.1:50000, which is every machine's own address. Set FJ_WEBRTC_TURN_IP there.")
	f.Stop(t)

	delete(env, "FJ_WEBRTC_TURN_IP")
	testkit.StartFjord(t, testkit.FjordOptions{Host: server, IP: server.Addr(), Env: env}).WaitUp(t)
	look(true, "open    UDP 50000, for clients", "open    TCP 3478, for clients", "closed  TCP 9568, for Prometheus, which this machine is not.")
	server.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\nadd rule inet cut in udp dport 50000 drop\n")
	look(false, "FAILED  UDP 50000, for clients: No answer from 192.0.2.1:50000. Is a firewall blocking it?", "open    TCP 3478, for clients")
	server.Mend()
	server.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\nadd rule inet cut in tcp dport 8080 drop\n")
	look(false, "fjord check: No answer from 192.0.2.1:8080. Is a firewall blocking it?")
}

// TestCallFromElsewhere: fjord check --media has a call by each way for media, and says
// where it gets stuck.
func TestCallFromElsewhere(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	server, people := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.9/24")
	certificate, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	testkit.WriteCertificate(t, certificate, key, 1, "n1.test")
	people.SetHosts("192.0.2.1 n1.test")
	f := testkit.StartFjord(t, testkit.FjordOptions{Host: server, IP: server.Addr(), Env: map[string]string{
		"FJ_IP": "0.0.0.0", "FJ_HOST": "n1.test:8080", "FJ_WEBRTC_TURN_IP": "192.0.2.1", "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0", "FJ_WEBRTC_TURN_TCP_PORT": "3478",
		"FJ_WEBRTC_TURN_TLS_PORT": "3479", "FJ_WEBRTC_TURN_TLS_CERT_PATH": certificate, "FJ_WEBRTC_TURN_TLS_KEY_PATH": key, "FJ_WEBRTC_TURN_TLS_ADVERTISE": "true",
	}}).WaitUp(t)
	look := func(ok bool, want ...string) {
		t.Helper()
		out, err := people.Try("env", "SSL_CERT_FILE="+certificate, testkit.Binary(t), "check", "--media=192.0.2.1:8080", "--server-api-token="+testkit.Token)
		for _, part := range want {
			if !strings.Contains(out, part) {
				t.Errorf("misses %q", part)
			}
		}
		if ok != (err == nil) || t.Failed() {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	look(true, "ok      API, at n1.test:8080\n", "ok      media over UDP, at 192.0.2.1:50000: first video frame after ",
		"ok      media over TCP, at 192.0.2.1:3478: first video frame", "ok      media over TLS, at n1.test:3479: first video frame")
	people.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\nadd rule inet cut in meta l4proto udp drop\n")
	look(false, "FAILED  media over UDP, at 192.0.2.1:50000: No answer from 192.0.2.1:50000. Is a firewall blocking it?\n", "ok      media over TCP")
	if status, rooms, err := f.Do("GET", "/room", ""); err != nil || status != 200 || rooms != `{"data":[]}` {
		t.Errorf("rooms are left: %d %s %v", status, rooms, err)
	}
}
