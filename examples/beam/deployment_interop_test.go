//go:build interop

package beam_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
)

// TestDeploymentsLoseNoCall replaces the example "reports" ten times, as the manual says, under 16 callers in Elixir.
func TestDeploymentsLoseNoCall(t *testing.T) {
	testkit.NeedTools(t, "elixir")
	program := filepath.Join(t.TempDir(), "reports")
	run(t, ".", append(os.Environ(), "CGO_ENABLED=0"), "go", "build", "-trimpath", "-buildvcs=false", "-o", program, "./reports")

	env := []string{fmt.Sprintf("ERL_EPMD_PORT=%d", mapper.Start(t).Port())}
	shop := testkit.Start(t, testkit.Command{Name: "shop", Path: "elixir", Env: env, Args: []string{
		"--sname", "shop@localhost", "--cookie", "secret", "--erl", "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +sbwt none",
		"-r", filepath.Join(testkit.Root(t), "examples/beam/testdata/callers.exs"), filepath.Join(testkit.Root(t), "examples/beam/testdata/shop.exs"),
	}})
	shop.Type(t, ":ready")
	shop.WaitLog(t, 10*time.Second, "= :ready")

	start := func() *testkit.Process {
		p := testkit.Start(t, testkit.Command{Name: "reports", Path: program, Env: env})
		p.WaitLog(t, 10*time.Second, `(?m) ready$`)
		return p
	}
	awaitReply := func(p *testkit.Process) {
		name := fmt.Sprintf(`"reports%d@localhost"`, p.Pid)
		shop.Type(t, "Callers.await("+name+")")
		shop.WaitLog(t, 10*time.Second, "= "+name)
	}

	current := start()
	shop.Type(t, "Callers.start(16)")
	awaitReply(current)

	for range 10 {
		old := current
		current = start()

		old.Signal(t, syscall.SIGTERM)
		if code := old.WaitExit(t, 10*time.Second); code != 0 {
			t.Errorf("the old version ended with %d:\n%s", code, old.Log())
		}
		awaitReply(current)
	}

	shop.Type(t, "Callers.stop()")
	shop.WaitLog(t, 10*time.Second, `= \{:failures, .*\n`)
	if len(shop.Matches(`= \{:failures, \[\]\}`)) == 0 {
		t.Errorf("calls have failed:\n%s", shop.Log())
	}
}
