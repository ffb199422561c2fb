package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestSharedTURN(t *testing.T) {
	const advertise, port = "FJ_WEBRTC_TURN_TLS_ADVERTISE", "FJ_WEBRTC_TURN_TLS_PORT"
	cert, key := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
	testkit.WriteCertificate(t, cert, key, 1, "call.example.com", "*.nodes.example.com")
	for _, c := range []struct {
		env  env
		want string // the shared address and the separate port
		says string // in a note or the error
	}{
		{env{}, "call.example.com:443 0", ""},
		{env{"FJ_HOST": "n1.nodes.example.com:9443"}, "n1.nodes.example.com:9443 0", ""},
		{env{"FJ_HOST": "127.0.0.1:8443"}, "127.0.0.1:8443 0", ""},
		{env{advertise: "true"}, "call.example.com:443 0", ""},
		{env{advertise: "false"}, ":0 0", ""},
		{env{"FJ_WEBRTC_USED": "false"}, ":0 0", ""},
		{env{"FJ_SSL_CERT_PATH": "", "FJ_SSL_KEY_PATH": ""}, ":0 0", ""},
		{env{"FJ_HOST": "call.example.com/media"}, ":0 0", "not advertised: FJ_HOST has a path"},
		{env{"FJ_HOST": "proxy.example.com"}, ":0 0", "not advertised: the certificate is not valid for proxy.example.com"},
		{env{"FJ_HOST": "call.example.com:0"}, ":0 0", "not advertised: FJ_HOST has an invalid port"},
		{env{"FJ_HOST": "proxy.example.com", advertise: "true"}, ":0 0", "cannot be advertised: the certificate"},
		{env{port: "5349"}, ":0 5349", ""},
		{env{port: "8443"}, "call.example.com:443 0", ""},
		{env{port: "8443", "FJ_IP": "127.0.0.2", "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1"}, ":0 8443", ""},
	} {
		e := env{"FJ_SSL_CERT_PATH": cert, "FJ_SSL_KEY_PATH": key, "FJ_HOST": "call.example.com", "FJ_PORT": "8443"}
		maps.Copy(e, c.env)
		maps.DeleteFunc(e, func(_, value string) bool { return value == "" })
		sys := testSystem(e)
		sys.ReadFile = os.ReadFile
		cfg, notes, err := Load(sys, nil)
		w, said := cfg.WebRTC, fmt.Sprint(notes, err)
		got := fmt.Sprintf("%s:%d %d", w.TurnSharedHost, w.TurnSharedPort, w.TurnTLSPort)
		if got != c.want || !strings.Contains(said, c.says) || c.says == "" && (err != nil || strings.Contains(said, "TURN on")) {
			t.Errorf("%v: got %q and %s, want %q and %q", c.env, got, said, c.want, c.says)
		}
	}
}

func TestPlainTURNOnTheHTTPSPort(t *testing.T) {
	for _, c := range []struct {
		env  env
		port int
		says string
	}{
		{env{}, 443, ""},
		{env{"FJ_PORT": "8443"}, 8443, ""},
		{env{"FJ_IP": "192.0.2.1"}, 443, ""},
		{env{"FJ_WEBRTC_TURN_TCP_PORT": "3478"}, 0, ""},
		{env{"FJ_HTTPS": "proxy"}, 0, ""},
		{env{"FJ_IP": "127.0.0.1"}, 0, "FJ_IP is not the address of media"},
		{env{"FJ_PORT": "8443", "FJ_HOST": "call.example.com"}, 0, "FJ_HOST has another port"},
	} {
		e := env{"FJ_DOMAIN": "call.example.com", "FJ_SERVER_API_TOKEN": "token"}
		maps.Copy(e, c.env)
		cfg, notes, err := Load(testSystem(e), nil)
		if err != nil || cfg.WebRTC.TurnSharedTCPPort != c.port || !strings.Contains(fmt.Sprint(notes), c.says) {
			t.Errorf("%v: port %d, %v %v", c.env, cfg.WebRTC.TurnSharedTCPPort, notes, err)
		}
	}
}
