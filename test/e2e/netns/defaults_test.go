//go:build e2e

package netns

// Servers with only the settings that their users would write.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

const ownToken = "9f2c41d07be3a856"

// publicNetwork is in no special range, unlike those for documentation. It exists only inside a lab.
const publicNetwork = "192.0.3."

// serveAt starts a server at port 8080 of a terminal's machine.
func serveAt(t *testing.T, terminal testkit.Terminal, command string) *testkit.Fjord {
	t.Helper()
	address := terminal.Host.Addr() + ":8080"
	return testkit.ReachFrom(terminal.Host, "http://"+address, terminal.Serve(t, command, address))
}

// startErl starts an Erlang node on a machine that has no EPMD. It only dials, so it needs none.
func startErl(t *testing.T, h *testkit.Host, cookie string) *testkit.BEAM {
	t.Helper()
	return testkit.StartBEAM(t, testkit.BEAMOptions{Host: h, Name: "me@" + h.Addr(), Long: true, Cookie: cookie, Args: []string{"-dist_listen", "false"}})
}

func endsWith(t *testing.T, terminal testkit.Terminal, command string, status int, want string) {
	t.Helper()
	p := terminal.Type(t, command)
	if got := p.WaitExit(t, 30*time.Second); got != status || !regexp.MustCompile(want).MatchString(p.Log()) {
		t.Errorf("%s: status %d, want %d and %q in:\n%s", command, got, status, want, p.Log())
	}
}

func responds(t *testing.T, f *testkit.Fjord, method, path, body string, status int, want string) string {
	t.Helper()
	got, text, err := f.Do(method, path, body)
	if err != nil || got != status || !strings.Contains(text, want) {
		t.Fatalf("%s %s%s: %d %s %v, want %d and %q", method, f.API, path, got, text, err, status, want)
	}
	return text
}

// permanentLink returns the body with which the link's holder joins.
func permanentLink(t *testing.T, f *testkit.Fjord, room string) string {
	t.Helper()
	var made struct{ Data struct{ URL string } }
	text := responds(t, f, http.MethodPost, "/room/"+room+"/invitation", `{"permanent":true}`, http.StatusCreated, "")
	if err := json.Unmarshal([]byte(text), &made); err != nil {
		t.Fatal(err)
	}

	_, invitation, _ := strings.Cut(made.Data.URL, "#")
	return fmt.Sprintf(`{"invitation":%q}`, invitation)
}

func TestServerWithOnlyATokenAndAHost(t *testing.T) {
	for name, host := range map[string]string{"an address": "FJ_HOST=192.0.2.1:8080", "a name": "FJ_HOST=media.example.com:8080", "no host": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := testkit.NewLab(t)
			machine, people := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.9/24")
			testkit.StartDNS(t, people).Set(t, "media.example.com", machine.Addr())
			machine.SetResolver(people.Addr())

			// STATE_DIRECTORY stands for the machine's /var/lib/fjord. Each command has a new working directory.
			server := testkit.Terminal{Host: machine, Env: []string{"STATE_DIRECTORY=" + t.TempDir(), "FJ_SERVER_API_TOKEN=" + ownToken, "FJ_IP=0.0.0.0"}}
			f := serveAt(t, server, host+" fjord").As(ownToken)
			if host == "" { // the room's address is 0.0.0.0, so the clients take that of their request
				f.WaitLog(t, time.Second, `media address is now 192\.0\.2\.1(,| and) 127\.0\.0\.1`)
			} else {
				testkit.Terminal{Host: people, Env: []string{"FJ_SERVER_API_TOKEN=" + ownToken}}.Run(t, "fjord check --media=http://"+strings.TrimPrefix(host, "FJ_HOST="))
				endsWith(t, server, host+" fjord check --strict", 0, "ready")
			}

			f.MustPostRoom(t, `{"roomId":"plain"}`)
			responds(t, f, http.MethodPost, "/room/plain/peer", `{"type":"webrtc","identity":"ana"}`, http.StatusCreated, "")
			f.MustPostRoom(t, `{"roomId":"weekly"}`)
			link := permanentLink(t, f, "weekly")
			f.Stop(t)

			f = serveAt(t, server, host+" fjord").As(ownToken)
			responds(t, f, http.MethodGet, "/room/plain", "", http.StatusOK, `"identity":"ana"`)
			responds(t, f, http.MethodPost, "/call/join", link, http.StatusCreated, "token")
		})
	}
}

func TestClusterWithATokenNeedsACookie(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	machine, other := lab.AddHost("10.77.0.1/24"), lab.AddHost("10.77.0.9/24")
	server := testkit.Terminal{Host: machine, Env: []string{
		"FJ_SERVER_API_TOKEN=" + ownToken, "FJ_IP=10.77.0.1", "FJ_DIST_ENABLED=true", "FJ_DIST_MODE=name", "FJ_DIST_NODE_NAME=f1@10.77.0.1",
	}}

	endsWith(t, server, "fjord", 1, "FJ_DIST_COOKIE: The cookie is not set")
	if testkit.PortOpen(other, "10.77.0.1:4369") {
		t.Error("the refused start has left an EPMD")
	}

	erl := startErl(t, other, "fishjam_cookie")
	const ping = "net_adm:ping('f1@10.77.0.1')."

	f := serveAt(t, server, "FJ_DIST_COOKIE=51c0e7d94b3a86f2 fjord").As(ownToken).WaitUp(t)
	erl.Expect(t, ping, "pang")
	f.Stop(t)

	// Fishjam's nodes have that cookie, so it is the operator's to choose.
	serveAt(t, server, "FJ_DIST_COOKIE=fishjam_cookie fjord").As(ownToken).WaitUp(t)
	erl.Expect(t, ping, "pong")
	endsWith(t, server, "fjord check", 0, "warning.*FJ_DIST_COOKIE is a public example value")
	endsWith(t, server, "fjord check --strict", 1, "FJ_DIST_COOKIE")
}

func TestTrialServesOnlyItsNetwork(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	machine := lab.AddHost("10.77.0.1/24", publicNetwork+"1/24")
	neighbour, outsider := lab.AddHost("10.77.0.9/24"), lab.AddHost(publicNetwork+"9/24")

	// The first two variables are the image's.
	server := testkit.Terminal{Host: machine, Env: []string{
		"FJORD_DEFAULT_IP=0.0.0.0", "FJORD_DEFAULT_METRICS_IP=0.0.0.0", "FJ_SERVER_API_TOKEN=development", "FJ_HOST=10.77.0.1:8080",
		"FJ_DIST_ENABLED=true", "FJ_DIST_MODE=name", "FJ_DIST_NODE_NAME=f1@media.example.com", "FJ_DIST_MIN_PORT=9000",
	}}
	machine.SetHosts("127.0.0.1 localhost", publicNetwork+"1 media.example.com")
	neighbour.SetHosts("127.0.0.1 localhost", "10.77.0.1 media.example.com")
	outsider.SetHosts("127.0.0.1 localhost", publicNetwork+"1 media.example.com")
	f := serveAt(t, server, "fjord").WaitUp(t)
	from := func(h *testkit.Host, port string) *testkit.Fjord {
		return testkit.ReachFrom(h, "http://"+map[bool]string{true: publicNetwork + "1", false: "10.77.0.1"}[h != neighbour]+":"+port, nil)
	}

	call.Flows(t, neighbour, f.API, testkit.Token)
	responds(t, from(neighbour, "9568"), http.MethodGet, "/metrics", "", http.StatusOK, "fishjam_rooms")
	responds(t, from(machine, "8080"), http.MethodGet, "/room", "", http.StatusOK, "")
	responds(t, from(outsider, "8080"), http.MethodGet, "/room", "", http.StatusUnauthorized, "set FJ_SERVER_API_TOKEN")
	responds(t, from(outsider, "9568"), http.MethodGet, "/metrics", "", http.StatusForbidden, "set FJ_METRICS_IP")

	foreign := neighbour.Run("curl", "-s", "-w", "%{http_code}", "-H", "Origin: https://foreign.example", "-H", "Authorization: Bearer development", f.API+"/room")
	if !strings.Contains(foreign, "FJ_CHECK_ORIGIN") || !strings.HasSuffix(foreign, "403") {
		t.Errorf("a foreign page gets %s", foreign)
	}

	for h, want := range map[*testkit.Host]string{neighbour: "pong", machine: "pong", outsider: "pang"} {
		startErl(t, h, "fishjam_cookie").Expect(t, "net_adm:ping('f1@media.example.com').", want)
	}
	f.WaitLog(t, time.Second, "Refusing a node at a public address.*FJ_SERVER_API_TOKEN and FJ_DIST_COOKIE")
	for _, port := range []string{"4369", "9000"} {
		if !testkit.PortOpen(outsider, publicNetwork+"1:"+port) {
			t.Errorf("a firewall test finds port %s closed", port)
		}
	}
	endsWith(t, server, "fjord check --strict", 1, "This server is a trial")

	f.Stop(t)
	serveAt(t, server, "FJ_METRICS_IP=0.0.0.0 FJ_DIST_COOKIE=51c0e7d94b3a86f2 fjord").WaitUp(t)
	responds(t, from(outsider, "9568"), http.MethodGet, "/metrics", "", http.StatusOK, "fishjam_rooms")
	startErl(t, outsider, "51c0e7d94b3a86f2").Expect(t, "net_adm:ping('f1@media.example.com').", "pong")
}

func TestCheckNamesTheCookieAtPublicAddresses(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	one, two := lab.AddHost(publicNetwork+"1/24"), lab.AddHost(publicNetwork+"2/24")
	for _, h := range []*testkit.Host{one, two} {
		node(t, h, map[string]string{"FJ_DIST_NODE_NAME": "f@" + h.Addr(), "FJ_DIST_NODES": "f@" + one.Addr() + " f@" + two.Addr()}).WaitUp(t)
	}

	out := ""
	testkit.Within(t, 20*time.Second, "the check names the cookie", func() bool {
		out, _ = one.Try(testkit.Binary(t), "check", "--peers", "--port=8080", "--server-api-token="+testkit.Token) // its output is checked
		return strings.Contains(out, "Set FJ_DIST_COOKIE to the output of")
	})
	if strings.Contains(out, "FJ_DIST_ALLOW") {
		t.Errorf("the check advises what cannot help:\n%s", out)
	}
}

func TestMisspeltQueryFailsTheCheck(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	machine, ns := lab.AddHost("10.77.0.1/24"), lab.AddHost("10.77.0.53/24")
	dns := testkit.StartDNS(t, ns, "--local=/internal/")
	dns.Set(t, dnsName, machine.Addr())
	machine.SetResolver(ns.Addr())

	server := testkit.Terminal{Host: machine, Env: []string{
		"FJ_SERVER_API_TOKEN=" + ownToken, "FJ_IP=10.77.0.1", "FJ_DIST_COOKIE=51c0e7d94b3a86f2",
		"FJ_DIST_ENABLED=true", "FJ_DIST_MODE=name", "FJ_DIST_STRATEGY_NAME=DNS", "FJ_DIST_QUERY=ap.internal",
	}}
	f := serveAt(t, server, "fjord").As(ownToken)
	testkit.Within(t, time.Minute, "the node is ready", f.Ready)

	endsWith(t, server, "fjord check --peers", 1, `error: DNS has no address for ap\.internal.*\n +Correct FJ_DIST_QUERY`)
	endsWith(t, server, "fjord health", 0, "")

	// A name that lists only this node is no fault.
	dns.Set(t, "ap.internal", machine.Addr())
	testkit.Within(t, time.Minute, "the check passes", func() bool {
		return server.Type(t, "fjord check --peers --strict").WaitExit(t, 30*time.Second) == 0
	})
}

// A cluster of the release gets another cookie while it is upgraded, during a call. Its links stay valid.
func TestUpgradeWithANewCookie(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	people := lab.AddHost("192.0.2.9/24")

	var servers []testkit.Terminal
	var nodes []*testkit.Fjord
	for _, address := range []string{"192.0.2.1", "192.0.2.2"} {
		server := testkit.Terminal{Host: lab.AddHost(address + "/24"), Dir: t.TempDir(), Env: []string{
			"STATE_DIRECTORY=" + t.TempDir(), "FJ_SERVER_API_TOKEN=" + ownToken, "FJ_IP=0.0.0.0", "FJ_HOST=" + address + ":8080",
			"FJ_WEBRTC_TURN_IP=" + address, "FJ_WEBRTC_TURN_LISTEN_IP=0.0.0.0", "FJ_RPC_TIMEOUT=" + longRPCTimeout,
			"FJ_DIST_ENABLED=true", "FJ_DIST_MODE=name", "FJ_DIST_NODE_NAME=f@" + address, "FJ_DIST_NODES=f@192.0.2.1 f@192.0.2.2",
		}}
		servers, nodes = append(servers, server), append(nodes, serveAt(t, server, "FJ_DIST_COOKIE=fishjam_cookie "+testkit.ReleaseBinary(t)).As(ownToken))
	}

	indexOf := func(r testkit.Room) int { return map[bool]int{true: 1}[strings.HasPrefix(r.Address, "192.0.2.2")] }
	restart := func(i int, settings string) {
		nodes[i].Stop(t)
		nodes[i] = serveAt(t, servers[i], settings+" fjord").As(ownToken)
		for _, n := range nodes {
			members(t, n, len(nodes))
		}
	}
	for _, n := range nodes {
		members(t, n, len(nodes))
	}

	links := map[int]string{}
	for range nodes {
		room := nodes[0].MustPostRoom(t, "")
		links[indexOf(room)] = permanentLink(t, nodes[indexOf(room)], room.ID)
	}

	const both, own = "FJ_DIST_COOKIE=51c0e7d94b3a86f2 FJ_DIST_COOKIE_OLD=fishjam_cookie", "FJ_DIST_COOKIE=51c0e7d94b3a86f2"
	last := 0
	call.While(t, people, nodes[0].API, ownToken, func(room testkit.Room) {
		last = indexOf(room)
		restart(1-last, both)
		endsWith(t, servers[1-last], "fjord check --peers --changing=FJ_DIST_COOKIE", 0, "2 members")
	})
	restart(last, both)
	endsWith(t, servers[last], "fjord check --peers", 0, `Unset FJ_DIST_COOKIE_OLD on [^ ]+ and [^ ]+\.\n`) // and no link ends with it

	for i := range nodes {
		restart(i, own)
	}
	for i, link := range links {
		responds(t, nodes[i], http.MethodPost, "/call/join", link, http.StatusCreated, "token")
	}
	if len(links) != len(nodes) {
		t.Errorf("only %d nodes had a link", len(links))
	}
	testkit.Within(t, time.Minute, "the strict check passes", func() bool {
		return servers[last].Type(t, "fjord check --peers --strict").WaitExit(t, 30*time.Second) == 0
	})
}
