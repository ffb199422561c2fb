package cli

import (
	"io/fs"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/testkit"
)

func TestInstalledEnvFile(t *testing.T) {
	s := startServer(t, map[string]string{"FJ_SERVER_API_TOKEN": "k7$Qz9-mP2"})
	service := "FJ_SERVER_API_TOKEN=k7$Qz9-mP2\r\nFJ_PORT=" + strconv.Itoa(s.cfg.Port) + "\r\n"
	closed := testkit.FreePortText(t)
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
		"another join key":      {line: "token room ana", env: "FJ_JOIN_KEY=" + strings.Repeat("3f9a27c1", 5), file: "A='", want: "eyJ"},
		"another by variable":   {line: "config", env: "JF_IP=127.0.0.2", file: service, want: "development mode"},
		"another by flag":       {line: "config --port=" + closed, file: service, want: "development mode"},
		"another to ask":        {line: "health --port=" + closed, file: "A='", status: 1, want: "Nothing on port " + closed},
		"not the server":        {line: "serve --log-level=info --ip=x", file: "A='", status: 1, want: "--ip"},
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
