package cli

import (
	"crypto/rand"
	"io/fs"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
)

func TestInstalledEnvFile(t *testing.T) {
	s := startServer(t, map[string]string{"FJ_SERVER_API_TOKEN": "k7$Qz9-mP2x4Lw8RtB"})
	service := "FJ_SERVER_API_TOKEN=k7$Qz9-mP2x4Lw8RtB\r\nFJ_PORT=" + strconv.Itoa(s.cfg.Port) + "\r\n"
	closed := testkit.FreePortText(t)
	// Only a command that has read these settings complains about them.
	cluster := "FJ_DIST_ENABLED=true\nFJ_DIST_MODE=name\nFJ_DIST_NODE_NAME=a@127.0.0.1\nFJ_DIST_NODES=b@127.0.0.1\nFJ_DIST_EPMD=off\nFJ_DIST_MIN_PORT=" + closed + "\n"
	for name, c := range map[string]struct {
		line, env, file string
		unreadable      error
		status          int
		want            string
	}{
		"check":                 {line: "check", file: service, want: "ready"},
		"health":                {line: "health", file: service, want: `"UP"`},
		"an unrelated variable": {line: "drain --undo", env: "FJ_DRAIN_TIMEOUT=1", file: service, want: "takes new rooms"},
		"config":                {line: "config", file: service, want: "the service's settings, from " + installedEnvFile},
		"token":                 {line: "token room ana", file: service + "FJ_JOIN_KEY=" + strings.Repeat("3f9a27c1", 5), want: "eyJ"},
		"an expired token":      {line: "token --valid=0 room ana", file: service + "FJ_JOIN_KEY=" + strings.Repeat("3f9a27c1", 5), want: "eyJ"},
		"another join key":      {line: "token room ana", env: "FJ_JOIN_KEY=" + strings.Repeat("3f9a27c1", 5), file: "A='", want: "eyJ"},
		"another by variable":   {line: "config", env: "JF_IP=127.0.0.2", file: service, want: "development mode"},
		"another by flag":       {line: "config --port=" + closed, file: service, want: "development mode"},
		"another to ask":        {line: "health --port=" + closed, file: "A='", status: 1, want: "Nothing on port " + closed},
		"not the server":        {line: "serve --log-level=info --ip=x", file: "A='", status: 1, want: "--ip"},
		"ping":                  {line: "ping a@127.0.0.1", file: cluster, status: 1, want: closed},
		"rpc":                   {line: "rpc b@127.0.0.1 erlang node", file: cluster, status: 1, want: closed},
		"ping without sudo":     {line: "ping a", unreadable: fs.ErrPermission, status: 1, want: "with sudo"},
		"not installed":         {line: "config", unreadable: fs.ErrNotExist, want: "development mode"},
		"without sudo":          {line: "config", unreadable: fs.ErrPermission, want: "with sudo"},
		"what systemd ignores":  {line: "health", file: "export " + service, want: "line 1: systemd ignores FJ_SERVER_API_TOKEN"},
	} {
		t.Run(name, func(t *testing.T) {
			env := map[string]string{}
			if key, value, ok := strings.Cut(c.env, "="); ok {
				env[key] = value
			}
			sys := config.Env(env)
			sys.ReadFile = func(string) ([]byte, error) { return []byte(c.file), c.unreadable }
			setenv := func(key, value string) error {
				env[key] = value
				return nil
			}
			var out strings.Builder
			status := dispatch(strings.Fields("fjord "+c.line), call{stdout: &out, stderr: &out, sys: sys, setenv: setenv, installed: installedEnvFile})
			if status != c.status || !strings.Contains(out.String(), c.want) {
				t.Errorf("status %d: %s", status, &out)
			}
		})
	}
}

func TestOnlyNodesOfTheServiceGetItsSettings(t *testing.T) {
	const list = "FJ_DIST_ENABLED=true\nFJ_DIST_MODE=name\nFJ_DIST_NODE_NAME=a@192.0.2.1\nFJ_DIST_NODES=b@192.0.2.2\n"
	servers := "FJ_SERVER_API_TOKEN=t\nFJ_CLUSTER_SECRET=" + rand.Text() + rand.Text() + "\nFJ_CLUSTER_SERVERS="
	for _, c := range []struct {
		file, node string
		want       bool
	}{
		{list, "a@192.0.2.1", true},
		{list, "b@192.0.2.2", true},
		{list, "a@192.0.2.2", false},
		{"FJ_DIST_MODE=name\nFJ_DIST_NODE_NAME=a@192.0.2.1", "a@192.0.2.1", false},
		{"A='", "a@192.0.2.1", false},
		{servers + "192.0.2.1,192.0.2.2", "fjord@192.0.2.2", true},
		{servers + "192.0.2.1,192.0.2.2", "fjord@192.0.2.3", false},
		{servers + "nodes.example.com", "fjord@192.0.2.3", true},
		{servers + "nodes.example.com", "app@192.0.2.3", false},
	} {
		sys := config.Env(nil)
		sys.ReadFile = func(string) ([]byte, error) { return []byte(c.file), nil }
		if namesInstalledNode(call{args: []string{c.node}, sys: sys, installed: installedEnvFile}) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
