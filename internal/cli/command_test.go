package cli

import (
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestCommandLines runs commands beside a server on $PORT. FJ_PORT and ERL_EPMD_PORT name
// closed ports, so a command reaches the server only if it has read its flag.
func TestCommandLines(t *testing.T) {
	s := startServer(t, nil)
	port := strconv.Itoa(s.cfg.Port)
	l := toolLab{env: map[string]string{"FJ_PORT": testkit.FreePortText(t), "ERL_EPMD_PORT": testkit.FreePortText(t), "FJ_RESOURCES_BASE_PATH": t.TempDir()}}
	for _, c := range []struct {
		line   string
		status int
		want   string // in stdout or stderr
	}{
		{"--help", 0, "Usage: fjord [command]"},
		{"-h drain", 0, "Usage: fjord drain"},
		{"-help", 0, "Usage: fjord [command]"},
		{"help help", 0, "Usage: fjord help"},
		{"help completion", 0, "Usage: fjord completion"},
		{"help epmd", 0, "Usage: fjord epmd"},
		{"help serv", 2, `no command "serv"`},
		{"serv", 2, `no command "serv"`},
		{"serv --port=1", 2, `no command "serv"`},
		{"-version", 0, "compatible with Fishjam"},
		{"version --json more", 0, "compatible with Fishjam"},
		{"version -h", 0, "Usage: fjord version"},
		{"man 1", 0, ".TH FJORD 1"},
		{"completion", 2, "Usage: fjord completion"},
		{"completion -h", 0, "bash|zsh|fish"},
		{"completion --zsh", 2, "completion"},

		{"--port=1 --help", 0, "Usage: fjord serve"},
		{"--port=x", 1, "FJ_PORT"},
		{"-port x", 1, "FJ_PORT"},
		{"--port=1 check", 1, `"check"`},
		{"--prot=1", 1, "flag provided but not defined: -prot"},
		{"serve --port", 1, "flag needs an argument"},
		{"serve now", 1, `"now"`},

		{"config -port=1", 0, "FJ_PORT=1 "},
		{"config --port 1", 0, "FJ_PORT=1 "},
		{"config -port 2 --port=1 --", 0, "FJ_PORT=1 "},
		{"config --dist-enabled", 0, "FJ_DIST_ENABLED=true"},
		{"config -dist-enabled --port 1", 0, "FJ_DIST_ENABLED=true"},
		{"config --dist-enabled=", 1, "Expected true or false"},
		{"config --webrtc-used=false", 0, "FJ_WEBRTC_USED=false"},
		{"config --dist-enabled true", 1, `"true"`},
		{"config --dist-enabled --dist-cookie -a=b", 0, "# --dist-cookie"},
		{"config --dist-enabled --dist-nodes=a@localhost,b@localhost", 0, "b@localhost"},

		{"health", 1, "Nothing on port"},
		{"health --port $PORT", 0, `"status":"UP"`},
		{"health --port=$PORT --max-rooms=3", 0, `"status":"UP"`},
		{"health now", 1, `"now"`},

		{"check -port=$PORT -peers", 0, "standalone node: ready"},
		{"check --port $PORT", 0, "standalone node: ready"},
		{"check --port=$PORT --json", 0, `"nodes": [`},
		{"check --port=$PORT --json=yes", 0, `"nodes": [`},
		{"check --port=$PORT --json=false", 0, "standalone node: ready"},
		{"check --port=$PORT --json=maybe", 2, "want true or false"},
		{"check --port=$PORT --expect=2", 1, "1 member of 2"},
		{"check --port=$PORT --expect 2", 1, "1 member of 2"},
		{"check --expect=-1", 2, "-1"},
		{"check --expect", 2, "expect"},
		{"check --ports", 0, "NEEDED BY"},
		{"check --ports=", 0, "NEEDED BY"},
		{"check -ports --port=$PORT", 0, "TCP $PORT"},
		{"check --ports=127.0.0.1:$PORT", 0, "open    TCP $PORT"},
		{"check --ports 127.0.0.1:$PORT", 0, "open    TCP $PORT"},
		{"check --media=127.0.0.1:$PORT", 0, "ok      API"},
		{"check --media 127.0.0.1:$PORT", 0, "ok      API"},
		{"check --media", 2, "--media"},
		{"check --media --json", 2, "--media=https://"},
		{"check now", 2, `"now"`},
		{"check --prot=1", 1, "flag provided but not defined"},

		{"ports -json", 0, `"ports": [`},
		{"ports --json=false --port $PORT", 0, "TCP $PORT"},
		{"ports now", 1, `"now"`},

		// The server has no rooms, so each drain needs --stay to leave it running.
		{"drain --port=$PORT --stay --wait --timeout=10m", 0, "The server stays up."},
		{"drain --port $PORT --stay --timeout 10m", 0, "The server stays up."},
		{"drain --port=$PORT --stay --undo=false", 0, "The server stays up."},
		{"check --port=$PORT", 1, "not ready"},
		{"drain -port=$PORT -undo", 0, "takes new rooms again"},
		{"drain now", 2, `"now"`},
		{"drain --timeout", 2, "timeout"},
		{"drain --timeout=x", 2, "10m"},
		{"drain --timeout=-1s", 2, "10m"},

		{"cordon", 2, "Usage: fjord cordon"},
		{"cordon --wait --undo a@localhost", 2, "Usage: fjord cordon"},
		{"cordon --timeout=x a@localhost", 2, "10m"},
		{"cordon a@localhost --wait --port $PORT", 1, "not in a cluster; to stop new rooms here, use fjord drain"},
		{"cordon --undo a@localhost --port $PORT", 1, "not in a cluster"},

		{"forget", 2, "Usage: fjord forget"},
		{"forget --timeout=2 --port=$PORT a@localhost", 1, "404"},
		{"forget a@localhost --port $PORT", 1, "404"},
		{"names a b", 2, "Usage: fjord names"},
		{"ping", 2, "Usage: fjord ping"},
		{"ping --help a@localhost", 0, "Usage: fjord ping"},
		{"ping --timeout=2 a", 1, "not a node name"},
		{"ping -timeout=150ms --dist-cookie=x a", 1, "not a node name"},
		{"ping --timeout 1s a", 1, "not a node name"},
		{"ping help", 1, "not a node name"},
		{"ping --timeout a", 2, "want a positive time"},
		{"ping --timeout=0 a", 2, "want a positive time"},
		{"ping --timeout=-1s a", 2, "want a positive time"},
		{"nodes a b", 2, "Usage: fjord nodes"},
		{"rpc a erlang --b", 1, "not a node name"},
		{"rpc a erlang -h", 1, "not a node name"},
		{"epmd -names", 1, "epmd"},
		{"epmd --nonsense", 1, "Usage: epmd"},
	} {
		ports := strings.NewReplacer("$PORT", port)
		status, stdout, stderr := l.fjord(strings.Fields(ports.Replace(c.line))...)
		if status != c.status || !strings.Contains(stdout+stderr, ports.Replace(c.want)) {
			t.Errorf("fjord %s: status %d, want %d and %q\n%s%s", c.line, status, c.status, c.want, stdout, stderr)
		}
	}
}
