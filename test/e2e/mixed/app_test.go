//go:build e2e

package mixed

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// app is an Elixir node that runs testdata/app.exs.
type app struct {
	*testkit.Process
	t     *testing.T
	asked int
}

// startApp starts one; args are those of elixir, with the node's name and cookie.
func startApp(t *testing.T, host *testkit.Host, env []string, args ...string) *app {
	t.Helper()
	testkit.NeedTools(t, "elixir")
	script := filepath.Join(testkit.Root(t), "test/e2e/mixed/testdata/app.exs")
	p := testkit.Start(t, testkit.Command{
		Name: "elixir " + args[1], Path: "elixir", Host: host, Env: env,
		Args: append(args, "--erl", "-start_epmd false", script),
	})
	p.WaitLog(t, 10*time.Second, "started\n")
	return &app{Process: p, t: t}
}

// eval evaluates one line of Elixir, always in the same process, and returns the inspected value.
func (a *app) eval(code string) string {
	a.t.Helper()
	a.asked++
	a.Type(a.t, fmt.Sprint(a.asked, " ", code))
	prefix := fmt.Sprintf("value %d: ", a.asked)
	a.WaitLog(a.t, 5*time.Second, prefix+".*\n")
	return strings.TrimPrefix(a.Matches(prefix + ".*")[0], prefix)
}

func (a *app) expect(code, want string) {
	a.t.Helper()
	if got := a.eval(code); got != want {
		a.t.Errorf("%s: %s\n got %s\nwant %s", a.Name, code, got, want)
	}
}

func (a *app) await(code, want string) {
	a.t.Helper()
	testkit.Within(a.t, 5*time.Second, a.Name+": "+code+" is "+want, func() bool { return a.eval(code) == want })
}

// works waits until the application has completed a round of jobs that began after the call.
func (a *app) works() {
	a.t.Helper()
	a.await("App.rounds() >= "+a.eval("App.rounds() + 2"), "true")
}

// subscribe runs the manual's code in the process that evaluates.
func (a *app) subscribe(fjord string) {
	a.t.Helper()
	code := testkit.Block(a.t, "docs/reference/cluster.md", "Notifications from hidden nodes", "elixir")
	a.expect(fmt.Sprintf("fjord_node = :%q; %s:ok", fjord, strings.ReplaceAll(code, "\n", "; ")), ":ok")
}

// notifications is code that lists the types of those that a subscriber has received for a room.
func notifications(room string) string {
	return fmt.Sprintf("for({:fjord, type, %%{room_id: %q}} <- elem(Process.info(self(), :messages), 1), do: type)", room)
}

// noticed lists the node events and failures that the application saw, and OTP's log lines.
func (a *app) noticed() []string { return a.Matches(`noticed: .*|.*\[(warning|error)\].*`) }
