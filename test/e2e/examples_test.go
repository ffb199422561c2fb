//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The examples are built and tried as their READMEs say, answers included.

// inTree is a terminal in the root folder of the repository.
func inTree(t *testing.T) testkit.Terminal {
	t.Helper()
	terminal := newTerminal(t).WithGo(t)
	terminal.Dir = testkit.Root(t)
	return terminal
}

// started waits for a line of a program that go run builds first.
func started(t *testing.T, p *testkit.Process, expr string) *testkit.Process {
	t.Helper()
	re := regexp.MustCompile(expr)
	testkit.Within(t, 30*time.Second, p.Name+" is up", func() bool {
		if p.Exited() {
			t.Fatalf("%s ended: %s", p.Name, p.Log())
		}
		return re.MatchString(p.Log())
	})
	return p
}

func TestDocsHello(t *testing.T) {
	terminal := inTree(t)
	lines := testkit.Doc(t, "examples/hello/README.md", "hello", 11)
	hello := started(t, terminal.Type(t, lines[0]), `go@localhost is up`)
	terminal.Shell(t, lines[1], lines[2:10])
	mustMatch(t, lines[10], terminal.Run(t, lines[10]), `pong`)
	hello.Signal(t, os.Interrupt)
	hello.WaitExit(t, 5*time.Second)
}

func TestDocsEcho(t *testing.T) {
	terminal := inTree(t)
	lines := testkit.Doc(t, "examples/echo/README.md", "echo", 5)
	started(t, terminal.Type(t, lines[0]), `echo@localhost`)
	// One session, which the sections go on with.
	terminal.Shell(t, lines[1], slices.Concat(lines[2:],
		testkit.Doc(t, "examples/echo/README.md", "The server", 2),
		testkit.Doc(t, "examples/echo/README.md", "Functions", 4),
		testkit.Doc(t, "examples/echo/README.md", "The counter", 2),
	))
	terminal.Shell(t, testkit.Doc(t, "examples/echo/README.md", "A node that waits for this one", 1)[0], []string{
		"1> nodes().", "[echo@localhost]",
	})
}

func TestDocsChat(t *testing.T) {
	terminal := inTree(t)
	lines := testkit.Doc(t, "examples/chat/README.md", "chat", 3)
	for _, l := range lines {
		terminal.Type(t, l)
	}
	for port, others := range map[string]string{"4001": `"gossipy2@localhost","gossipy3@localhost"`, "4003": `"gossipy1@localhost","gossipy2@localhost"`} {
		testkit.Within(t, 30*time.Second, "the node at "+port+" is linked with the others", func() bool {
			return testkit.PortOpen(terminal.Host, "127.0.0.1:"+port) &&
				regexp.MustCompile(others).MatchString(terminal.Run(t, "curl -s http://127.0.0.1:"+port+"/nodes"))
		})
	}
}
