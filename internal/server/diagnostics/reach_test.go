package diagnostics

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// TestReachWarnings: what an operator forgets when others are to call in.
func TestReachWarnings(t *testing.T) {
	const host, told, listens = "FJ_HOST", "FJ_WEBRTC_TURN_IP", "media port is open on 127.0.0.1 only"
	for name, c := range map[string]struct {
		env  map[string]string
		want []string // a part of each warning
	}{
		"development":              {map[string]string{}, nil},
		"this machine only":        {map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_HOST": "localhost:5002"}, nil},
		"open to all":              {map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_IP": "0.0.0.0"}, []string{host}},
		"open to all, IPv6":        {map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_IP": "::", "FJ_WEBRTC_USED": "false"}, []string{host}},
		"only the host":            {map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_IP": "0.0.0.0", "FJ_HOST": "192.0.2.1:8080"}, nil},
		"behind a proxy":           {map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_HOST": "media.example.com"}, nil},
		"a container for its host": {map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_IP": "0.0.0.0", "FJ_HOST": "localhost:8080"}, []string{"set " + host}},
		"loopback told":            {map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_HOST": "media.example.com", "FJ_WEBRTC_TURN_IP": "127.0.0.1"}, []string{told}},
		"listens on loopback": {map[string]string{
			"FJ_SERVER_API_TOKEN": "x", "FJ_IP": "0.0.0.0", "FJ_HOST": "media.example.com", "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1",
		}, []string{listens}},
		"all set": {map[string]string{
			"FJ_SERVER_API_TOKEN": "x", "FJ_IP": "0.0.0.0", "FJ_HOST": "192.0.2.1:8080", "FJ_WEBRTC_TURN_IP": "192.0.2.1", "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0",
		}, nil},
	} {
		got := ReachWarnings(loaded(t, c.env))
		if len(got) != len(c.want) {
			t.Errorf("%s: %q", name, got)
			continue
		}
		for i, part := range c.want {
			if !strings.Contains(got[i], part) {
				t.Errorf("%s: %q, want %q", name, got[i], part)
			}
		}
	}
}

func loaded(t *testing.T, env map[string]string) config.Config {
	t.Helper()
	sys := config.Env(env)
	dir := t.TempDir()
	sys.Getwd = func() (string, error) { return dir, nil }
	cfg, _, err := config.Load(sys, nil)
	if err != nil {
		t.Fatal(env, err)
	}
	return cfg
}

func TestDashboardLine(t *testing.T) {
	for want, cfg := range map[string]config.Config{
		"http://192.0.2.1:8080/dashboard":        {Host: "192.0.2.1:8080", Port: 8080},
		"http://plain.example.com/dashboard":     {Host: "plain.example.com", Port: 80},
		"https://own.example.com:8443/dashboard": {Host: "own.example.com:8443", SSLCertPath: "cert.pem"},
		"https://proxy.example.com/m/dashboard":  {Host: "proxy.example.com/m/", Port: 8080},
	} {
		if got := DashboardLine(cfg); !strings.Contains(got, " "+want+" ") {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestMediaOnLoopbackIsAnErrorIfOtherMachinesReachTheServer(t *testing.T) {
	for addresses, want := range map[[2]string]string{
		{"127.0.0.1", "node1:8080"}:         overview.SeverityWarning,
		{"0.0.0.0", "localhost:8080"}:       overview.SeverityWarning,
		{"0.0.0.0", "node1:8080"}:           overview.SeverityError,
		{"127.0.0.1", "media.example.com"}:  overview.SeverityError,
		{"127.0.0.1", "[2001:db8::1]:8080"}: overview.SeverityError,
	} {
		cfg := loaded(t, map[string]string{"FJ_SERVER_API_TOKEN": "x", "FJ_IP": addresses[0], "FJ_HOST": addresses[1], "FJ_WEBRTC_TURN_IP": "127.0.0.1"})
		if got := settingProblems(t.Context(), New(Inputs{Config: cfg})); len(got) != 1 || got[0].Severity != want {
			t.Errorf("%v: %+v, want one %s", addresses, got, want)
		}
	}
}
