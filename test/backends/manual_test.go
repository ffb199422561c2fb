//go:build e2e

package backends

import (
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

const manual = "docs/guides/backends.md"

// generate returns the manual's commands that generate clients from a node's document.
func generate(t *testing.T, node *testkit.Fjord) (golang, typescript string) {
	t.Helper()
	commands := testkit.Doc(t, "docs/guides/backends.md", "Generate a client", 2)
	atNode := strings.NewReplacer("http://localhost:5002", node.API)
	return atNode.Replace(commands[0]), atNode.Replace(commands[1])
}

// checkTokens joins with the two tokens that a program of the manual prints.
func checkTokens(t *testing.T, node *testkit.Fjord, p *project, command string) {
	t.Helper()
	node.MustPostRoom(t, `{"roomId":"demo"}`)
	tokens := strings.Fields(p.run(command))
	if len(tokens) != 2 {
		t.Fatalf("the program prints %q, want two tokens", tokens)
	}
	for i, want := range []struct{ room, identity, name string }{{"lesson-7", "user-1", "Ana"}, {"demo", "user-2", "Ben"}} {
		connect(t, node, tokens[i])
		testkit.Within(t, limit, want.name+" is connected", func() bool {
			_, room, _ := node.Do(http.MethodGet, "/room/"+want.room, "")
			return strings.Contains(room, `"attributes":{"name":"`+want.name+`"}`) &&
				strings.Contains(room, `"identity":"`+want.identity+`"`) && strings.Contains(room, `"status":"connected"`)
		})
	}
}

func TestManualsPrograms(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ heading, language, file, command string }{
		{"Node", "js", "backend.js", "node backend.js"},
		{"Python", "python", "backend.py", "/usr/bin/python3 backend.py"}, // the one that has Debian's packages
		{"Elixir", "elixir", "backend.exs", "elixir backend.exs"},
	} {
		t.Run(c.heading, func(t *testing.T) {
			node := startNode(t, nil)
			p := newProject(t, node)
			p.write(c.file, testkit.Block(t, manual, c.heading, c.language))
			checkTokens(t, node, p, c.command)
		})
	}
}

// checkFirstApp connects a client to the peer of the app, which then finishes.
func checkFirstApp(t *testing.T, node *testkit.Fjord, app *testkit.Process) {
	t.Helper()
	connect(t, node, firstMatch(t, app, "token: "))
	const want = "connected: user-1 Ana\nlow latency: true\ndeleted: Room first does not exist\n"
	if code := app.WaitExit(t, limit); code != 0 || !strings.HasSuffix(app.Log(), want) {
		t.Errorf("exit code %d, and the output does not end with:\n%s", code, want)
	}
}

func TestGoClient(t *testing.T) {
	t.Parallel()
	node := startNode(t, nil)
	p := newProject(t, node)
	command, _ := generate(t, node)
	p.write("go/manual/main.go", testkit.Block(t, manual, "Go", "go"))
	p.run("cd go/manual; " + command + "; cp fjord.gen.go ../firstapp; cd ..; go build -o ../bin/ ./manual ./firstapp")
	checkTokens(t, node, p, "bin/manual")
	checkFirstApp(t, node, p.start("exec bin/firstapp"))
}

func TestTypeScriptClient(t *testing.T) {
	t.Parallel()
	node := startNode(t, nil)
	p := newProject(t, node)
	_, command := generate(t, node)
	p.write("manual.ts", testkit.Block(t, manual, "Generate a client", "ts"))
	p.run(command + "; npx tsc --strict --noUncheckedIndexedAccess --skipLibCheck --target es2022 --module nodenext --types node manual.ts firstapp.ts")
	node.MustPostRoom(t, `{"roomId":"demo","videoCodec":"h264"}`)
	if out := p.run("node manual.js"); out != "low latency: true\n" {
		t.Errorf("the manual's program prints %q", out)
	}
	checkFirstApp(t, node, p.start("exec node firstapp.js"))
}
