//go:build e2e

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// What the documentation tells users to type is typed here, section by section,
// word for word. Commands for several machines: see netns.

// newTerminal is one on a machine of its own, or on this one for a user who
// cannot make such. The tests do not run beside each other: some build programs,
// which takes all processors.
func newTerminal(t *testing.T) testkit.Terminal {
	t.Helper()
	place := testkit.NewPlace(t)
	endEPMD(t, place)
	return testkit.Terminal{Host: place.Host}
}

func mustMatch(t *testing.T, what, text, expr string) {
	t.Helper()
	if !regexp.MustCompile(expr).MatchString(text) {
		t.Errorf("%s: %q does not match %s", what, text, expr)
	}
}

// A newcomer gets a clone of this tree from where the README says, runs the
// demo in it, and then forms the README's cluster.
func TestDocsTryIt(t *testing.T) {
	testkit.NeedTools(t, "git", "make", "erl")
	terminal := newTerminal(t).WithGo(t)
	terminal.Dir = t.TempDir()
	terminal.Env = append(terminal.Env, "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+published(t)+".insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/")
	demo := terminal.Type(t, testkit.Doc(t, "README.md", "Try it", 1)[0])
	demo.WaitLog(t, 40*time.Second, `(?m)^ +http://localhost:400\d/call\S+$`) // after the build
	terminal.Dir = filepath.Join(terminal.Dir, "fjord")
	typeWhatIsPrinted(t, terminal, demo.Log())
	demo.Signal(t, os.Interrupt)
	demo.WaitExit(t, 5*time.Second)
	clusterInTwoCommands(t, terminal)

	// "Install it", below another root folder.
	root := t.TempDir()
	terminal.Env = append(terminal.Env, "DESTDIR="+root)
	terminal.Run(t, "make install")
	mustMatch(t, "the installed program", terminal.Run(t, filepath.Join(root, "usr", "local", "bin", "fjord")+" version"), `\d`)
}

// clusterInTwoCommands checks the README's claims: a room lands on the other node, an Erlang shell
// lists both nodes, and the room outlives its owner.
func clusterInTwoCommands(t *testing.T, terminal testkit.Terminal) {
	t.Helper()
	lines := testkit.Doc(t, "README.md", "A cluster in two commands", 8)
	first := terminal.Serve(t, lines[0], "127.0.0.1:5002")
	terminal.Serve(t, lines[1], "127.0.0.1:4002").WaitLog(t, 10*time.Second, "trunk is up")
	second := testkit.ReachFrom(terminal.Host, "http://127.0.0.1:4002", nil)
	for _, node := range []*testkit.Fjord{testkit.ReachFrom(terminal.Host, "http://127.0.0.1:5002", nil), second} {
		testkit.Within(t, 10*time.Second, node.API+" is ready", node.Ready)
	}
	mustMatch(t, "the room", terminal.Run(t, lines[2]), `"fishjam_address":"127\.0\.0\.1:5002"`)

	// The shell connects to f2 a moment after the ping, sooner than a user can type the next line.
	const pause = `1> (fun W() -> case nodes() of [_, _] -> ok; _ -> timer:sleep(10), W() end end)().`
	terminal.Shell(t, lines[3], slices.Insert(lines[4:], 2, pause))

	first.Signal(t, os.Interrupt)
	first.WaitExit(t, 10*time.Second)
	testkit.Within(t, 10*time.Second, "the second node has the room", func() bool {
		_, rooms, _ := second.Do(http.MethodGet, "/room", "")
		return strings.Contains(rooms, `"roomId"`)
	})
}

// typeWhatIsPrinted does what the demo proposes: commands, and a session in an
// Erlang shell.
func typeWhatIsPrinted(t *testing.T, terminal testkit.Terminal, text string) {
	t.Helper()
	var session []string
	for _, found := range regexp.MustCompile(`(?m)^  ((?:curl|bin/fjord|erl|\d>) .*)$`).FindAllStringSubmatch(text, -1) {
		if line := found[1]; strings.HasPrefix(line, "erl ") || len(session) > 0 {
			session = append(session, line)
		} else if answer := terminal.Run(t, line); !regexp.MustCompile(`{"data":|name f1 at port|Room ID does not exist`).MatchString(answer) {
			t.Errorf("%s: %s", line, answer)
		}
	}
	if len(session) < 2 {
		t.Fatalf("the demo proposes no Erlang shell: %s", text)
	}
	mustMatch(t, "the shell", terminal.Shell(t, session[0], session[1:]), `(?s)1> pong.*f[12]@localhost.*forwarded_tracks_number`)
}

// published is a folder with this tree as the repository fjord-media/fjord.
func published(t *testing.T) string {
	t.Helper()
	folder := t.TempDir() + "/"
	repository := filepath.Join(folder, "fjord-media", "fjord")
	for _, args := range [][]string{
		{"init", "-q", repository},
		{"--git-dir=" + filepath.Join(repository, ".git"), "--work-tree=" + testkit.Root(t), "add", "-A"},
		{"-C", repository, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-q", "-m", "this tree"},
	} {
		if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
			t.Fatalf("git %q: %v\n%s", args, err, out)
		}
	}
	return folder
}

func TestDocsDevelopmentMode(t *testing.T) {
	terminal := newTerminal(t)
	lines := testkit.Doc(t, "docs/reference/config.md", "Development mode", 4)
	f := terminal.Serve(t, lines[0], "127.0.0.1:5002")
	mustMatch(t, "POST", terminal.Run(t, lines[1]), `"fishjam_address":"127\.0\.0\.1:5002"`)
	mustMatch(t, "GET", terminal.Run(t, lines[2]), `"id":"[0-9a-f-]{36}"`)
	mustMatch(t, "health", terminal.Run(t, lines[3]), `"status":"UP"`)
	terminal.Run(t, testkit.Doc(t, "docs/operate/monitoring.md", "Logs", 1)[0])
	mustMatch(t, "log level", terminal.Run(t, `curl -H "authorization: Bearer development" http://localhost:5002/log/level`), `"level":"debug"`)
	for _, s := range testkit.Listening(t, f.Pid) {
		if !strings.Contains(s, " 127.0.0.1:") && !strings.Contains(s, " [::1]:") {
			t.Errorf("development mode listens on %s", s)
		}
	}
}

func TestDocsNodesList(t *testing.T) {
	terminal := newTerminal(t)
	lines := testkit.Doc(t, "docs/cluster/node-list.md", "Two nodes on one machine", 4)
	terminal.Serve(t, lines[0], "127.0.0.1:5002")
	second := terminal.Serve(t, lines[1], "127.0.0.1:4002")
	second.WaitLog(t, 3*time.Second, `(?m)^\S+ \[info\] \[libcluster:epmd_cluster\] connected to :f1@localhost$`)
	both := terminal.Run(t, lines[2]) + terminal.Run(t, lines[3])
	for _, address := range []string{"127.0.0.1:5002", "127.0.0.1:4002"} {
		if n := strings.Count(both, `"fishjam_address":"`+address+`"`); n != 1 {
			t.Errorf("%d rooms at %s in %s", n, address, both)
		}
	}
}

func TestDocsJellyfish(t *testing.T) {
	terminal := newTerminal(t)
	p := terminal.Serve(t, testkit.Doc(t, "docs/start/migrate-from-fishjam.md", "Jellyfish", 1)[0], "127.0.0.1:5002")
	p.WaitLog(t, time.Second, `JF_DIST_NODE_NAME is the deprecated name of FJ_DIST_NODE_NAME`)
	p.WaitLog(t, time.Second, `node_name: :j1@localhost`)
	mustMatch(t, "the settings", terminal.Run(t, testkit.Doc(t, "docs/start/migrate-from-fishjam.md", "Before you start", 1)[0]), `FJ_PORT`)
	terminal.Run(t, testkit.Doc(t, "docs/start/migrate-from-fishjam.md", "Go back", 2)[1])
	if code := p.WaitExit(t, 3*time.Second); code != 0 {
		t.Errorf("the drained node ends with %d: %s", code, p.Log())
	}
}

// A node joins the cluster of an erl, and an erl joins a node's.
func TestDocsJoinABEAM(t *testing.T) {
	terminal := newTerminal(t)
	lines := testkit.Doc(t, "docs/cluster/elixir.md", "Join from an Erlang shell", 4)
	f := terminal.Serve(t, testkit.Doc(t, "docs/cluster/elixir.md", "Start Fjord", 1)[0], "127.0.0.1:5002")
	awaitEPMD(t, terminal)
	app := testkit.StartBEAM(t, testkit.BEAMOptions{Host: terminal.Host, Name: "app@localhost", Cookie: "a-secret"})
	f.WaitLog(t, 10*time.Second, `connected to :app@localhost\n`)
	app.Expect(t, `{net_adm:ping(f1@localhost), nodes(), nodes(hidden)}.`, "{pong,[],[f1@localhost]}")
	app.Expect(t, `global:sync().`, "ok")
	app.Expect(t, `global:register_name(n, self()).`, "yes")
	mustMatch(t, "the shell", terminal.Shell(t, lines[0], lines[1:]), `forwarded_tracks_number => 0`)
}

// awaitEPMD precedes StartBEAM, which starts no EPMD. Fjord opens its own after the API port and the state file.
func awaitEPMD(t *testing.T, terminal testkit.Terminal) {
	t.Helper()
	testkit.Within(t, 10*time.Second, "EPMD listens", func() bool { return testkit.PortOpen(terminal.Host, "127.0.0.1:4369") })
}

func TestDocsJoinElixir(t *testing.T) {
	testkit.NeedTools(t, "iex")
	terminal := newTerminal(t)
	terminal.Env = []string{"LANG=C.UTF-8"}
	iex := terminal.Type(t, testkit.Doc(t, "docs/cluster/elixir.md", "Start the application as a node", 1)[0])
	iex.WaitLog(t, 30*time.Second, `iex\(app@localhost\)1>`)
	f := terminal.Serve(t, testkit.Doc(t, "docs/cluster/elixir.md", "Start Fjord", 1)[0], "127.0.0.1:5002")
	f.WaitLog(t, 10*time.Second, `connected to :app@localhost\n`)
	iex.Type(t, "Node.ping(:f1@localhost)") // waits until this side has completed the handshake too
	iex.Type(t, testkit.Block(t, "docs/cluster/elixir.md", "Call Fjord from Elixir", "elixir"))
	iex.WaitLog(t, 30*time.Second, `node: :f1@localhost,\s+peer_id: "`)
	if errors := iex.Matches(`\*\* .*`); len(errors) != 0 {
		t.Errorf("iex reports errors: %q", errors)
	}
	iex.Kill(t)
}

// An operator adds a node to a cluster of the original, looks at it and drains it.
func TestDocsOperating(t *testing.T) {
	terminal := newTerminal(t)
	join := testkit.Doc(t, "docs/start/migrate-from-fishjam.md", "Add a Fjord node", 2)
	look := testkit.Doc(t, "docs/reference/commands.md", "Check a server", 2)
	drain := testkit.Doc(t, "docs/operate/restarts.md", "Draining and graceful shutdown", 4)
	f := terminal.Serve(t, join[0], "127.0.0.1:5002")
	awaitEPMD(t, terminal)
	testkit.StartBEAM(t, testkit.BEAMOptions{Host: terminal.Host, Name: "fishjam@localhost"})
	f.WaitLog(t, 10*time.Second, `connected to :fishjam@localhost\n`)
	for _, line := range []string{join[1], look[0]} {
		mustMatch(t, line, terminal.Run(t, line), `(?s)f1@localhost: ready;.*\nfishjam@localhost +up +for `)
	}
	mustMatch(t, look[1], terminal.Run(t, look[1]), `"node":"fishjam@localhost","state":"up"`)

	one := testkit.Doc(t, "docs/reference/config.md", "Development mode", 4)
	created := terminal.Run(t, one[1])
	id := regexp.MustCompile(`"id":"([0-9a-f-]{36})"`).FindStringSubmatch(created)
	if id == nil {
		t.Fatalf("no room: %s", created)
	}
	ready := "curl -s -o /dev/null -w %{http_code} http://localhost:5002/readyz"
	terminal.Run(t, drain[0])
	mustMatch(t, "readyz", terminal.Run(t, ready), `503$`)
	terminal.Run(t, drain[1])
	mustMatch(t, "readyz", terminal.Run(t, ready), `200$`)
	terminal.Run(t, `curl -s -X DELETE -H "authorization: Bearer development" http://localhost:5002/room/`+id[1])
	terminal.Run(t, drain[3]) // no room is left, and the node stays up
	mustMatch(t, "readyz", terminal.Run(t, ready), `503$`)
	terminal.Run(t, drain[1])
	mustMatch(t, "readyz", terminal.Run(t, ready), `200$`)
	terminal.Run(t, drain[2])
	if code := f.WaitExit(t, 3*time.Second); code != 0 {
		t.Errorf("the drained node ends with %d: %s", code, f.Log())
	}
}

// Certificates for links over TLS, and nodes of both kinds that use them.
func TestDocsTLS(t *testing.T) {
	testkit.NeedTools(t, "openssl")
	terminal := newTerminal(t)
	terminal.Dir = t.TempDir()
	lines := testkit.Doc(t, "docs/cluster/tls.md", "Create certificates and connect", 11)
	terminal.Run(t, strings.Join(lines[:6], "\n"))
	terminal.Dir = filepath.Join(terminal.Dir, "cluster-tls")
	terminal.Serve(t, strings.Join(lines[6:8], "\n"), "127.0.0.1:5002")
	terminal.Shell(t, lines[8], lines[9:])
}

// What the text says to run is a command of the program.
func TestDocsNameCommandsThatExist(t *testing.T) {
	help := testkit.Terminal{}.Run(t, "fjord help")
	pages, err := filepath.Glob(filepath.Join(testkit.Root(t), "docs", "*", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	for _, page := range append(pages, filepath.Join(testkit.Root(t), "README.md"), filepath.Join(testkit.Root(t), "docs", "README.md")) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, named := range regexp.MustCompile("`fjord ([a-z]+)").FindAllStringSubmatch(string(text), -1) {
			if !regexp.MustCompile(`(?m)^ +` + named[1] + `\b`).MatchString(help) {
				t.Errorf("%s names fjord %s, which fjord help does not", filepath.Base(page), named[1])
			}
		}
	}
}
