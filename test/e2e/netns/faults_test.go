//go:build e2e

package netns

import (
	"maps"
	"regexp"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

// TestFaultsAreNamed: fjord check says in one line what is wrong, and in the next what to
// do. Each case has two nodes and one fault.
func TestFaultsAreNamed(t *testing.T) {
	const (
		inbound  = "add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\nadd rule inet cut in "
		tmpfs    = `mount -t tmpfs -o size=1m none "$0" && exec "$@"`
		nameless = "f1@n1.example.com f2@n2.example.com"
	)
	for name, c := range map[string]struct {
		one, two map[string]string // variables of f1 and f2
		under    []string          // runs f1
		rules    string            // firewall of f2's machine
		want     string
	}{
		"a firewall": {rules: inbound + "tcp dport 9000 drop\nadd chain inet cut out { type filter hook output priority 0; }\nadd rule inet cut out tcp dport 9000 drop\n",
			want: `error: f2@192\.0\.2\.2 can't be reached: no answer on TCP port 9000 of 192\.0\.2\.2\.\n +Check that .* open its TCP port 9000`},
		"a firewall for one way": {rules: inbound + "ip saddr 192.0.2.1 tcp dport { 4369, 9000 } ct state new drop\n",
			want: `error: f1@192\.0\.2\.1 can't connect to f2@192\.0\.2\.2, though f2@192\.0\.2\.2 can connect to f1@192\.0\.2\.1: no answer on TCP port 4369`},
		"another cookie": {two: map[string]string{"FJ_DIST_COOKIE": "another"},
			want: `error: f2@192\.0\.2\.2 can't be reached: its cookie is another one\.\n +Set FJ_DIST_COOKIE`},
		"a dead name server": {one: map[string]string{"FJ_DIST_NODES": nameless},
			want: `error on f1@192\.0\.2\.1: The name server 192\.0\.2\.2:53 doesn't answer\. It was asked for n2\.example\.com\.\n +Check the name servers in /etc/resolv\.conf`},
		"a full disk": {under: []string{"sh", "-c", tmpfs, t.TempDir()}, one: map[string]string{"FJ_RESOURCES_BASE_PATH": ""},
			want: `error on f1@192\.0\.2\.1: The disk with .* is full: [01] MB are left\. No recording starts .*\n +Delete`},
		"loopback for media": {one: map[string]string{"FJ_WEBRTC_TURN_IP": "127.0.0.1"},
			want: `error on f1@192\.0\.2\.1: Clients on other machines will have no audio and no video.*\n +Set FJ_WEBRTC_TURN_IP`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := testkit.NewLab(t)
			a, b := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.2/24")
			a.SetResolver(b.Addr()) // where no name server is
			a.SetHosts("127.0.0.1 localhost", "192.0.2.1 n1.example.com")
			if c.rules != "" {
				b.Nft(c.rules)
			}
			const list = "f1@192.0.2.1 f2@192.0.2.2"
			env := func(name string, more map[string]string) map[string]string {
				all := map[string]string{"FJ_DIST_NODE_NAME": name, "FJ_DIST_NODES": list, "FJ_DIST_COOKIE": "secret"}
				maps.Copy(all, more)
				return all
			}
			if _, ok := c.one["FJ_RESOURCES_BASE_PATH"]; ok {
				c.one["FJ_RESOURCES_BASE_PATH"] = c.under[len(c.under)-1]
			}
			nodeUnder(t, a, env("f1@192.0.2.1", c.one), c.under...).WaitUp(t)
			node(t, b, env("f2@192.0.2.2", c.two))
			out := ""
			testkit.Within(t, 20*time.Second, c.want, func() bool {
				out, _ = a.Try(testkit.Binary(t), "check", "--peers", "--port=8080", "--server-api-token="+testkit.Token) // its output is checked
				return regexp.MustCompile(c.want).MatchString(out)
			})
			t.Log(out)
		})
	}
}

// TestBadLinesAreNamed: operators hear of clients whose media port is blocked, and of those
// whose network loses packets.
func TestBadLinesAreNamed(t *testing.T) {
	t.Parallel()
	const token = "not-a-published-token" // a healthy public server has its own
	lab := testkit.NewLab(t)
	server, people := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.9/24")
	f := testkit.StartFjord(t, testkit.FjordOptions{Host: server, IP: server.Addr(), Env: map[string]string{
		"FJ_SERVER_API_TOKEN": token, "FJ_IP": "0.0.0.0", "FJ_HOST": "192.0.2.1:8080", "FJ_WEBRTC_TURN_IP": server.Addr(), "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0",
	}}).WaitUp(t)
	says := func(want string) {
		t.Helper()
		out := ""
		testkit.Within(t, 40*time.Second, want, func() bool {
			time.Sleep(time.Second)
			out, _ = server.Try(testkit.Binary(t), "check", "--port=8080", "--server-api-token="+token)
			return regexp.MustCompile(want).MatchString(out)
		})
		t.Log(out)
	}
	call.While(t, people, f.API, token, func(testkit.Room) {
		says(`(?s)^[^\n]*ready[^\n]*\n$`) // nothing is wrong
		people.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\n" +
			"add rule inet cut in meta l4proto udp numgen random mod 100 < 25 drop\n")
		says(`warning: [12] peers? of 2 ha(s|ve) a bad connection: peer .* in room .*\. \d\d % of what it is sent is lost\.\n`)
		people.Mend()
	})
	people.Nft("add table inet cut\nadd chain inet cut in { type filter hook input priority 0; }\nadd rule inet cut in meta l4proto udp drop\n")
	tried := make(chan error, 1)
	go func() {
		_, err := call.Try(people, f.API, token, 30*time.Second)
		tried <- err
	}()
	says(`warning: No audio or video arrives from 2 peers of 2: peer .*\n  .* run .fjord check --ports=http://192\.0\.2\.1:8080. on a client's machine\.\n`)
	if err := <-tried; err == nil {
		t.Error("the call worked")
	}
}
