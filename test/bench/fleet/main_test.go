//go:build e2e

// Package fleet measures clusters of many nodes, and of distant ones. See README.md.
package fleet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

const scenarioVariable = "FJORD_FLEET_SCENARIO"

var scenarios = map[string]func(){
	"scheduled": scheduled, "full": full, "churn": churn, "upgrade": upgrade, "size": size, "idle": idleFleet, "pair": pair, "guide": guide,
	"requests": requests, "call": call, "catchup": catchup, "narrow": narrow, "busy": busy, "bound": bound, "roster": roster,
}

var missed atomic.Bool

// TestMain runs one scenario if runScenario has started this process.
func TestMain(m *testing.M) {
	scenario := scenarios[os.Getenv(scenarioVariable)]
	if scenario == nil {
		os.Exit(m.Run())
	}
	if own, _ := os.ReadDir("/run/netns"); os.Getppid() != 1 || len(own) > 0 {
		abort("%s is set outside the namespaces of a scenario", scenarioVariable)
	}
	time.AfterFunc(seconds(number("LIMIT", 600)), func() { abort("no result in time") })
	scenario()
	logf("%s", conditions())
	if missed.Load() {
		os.Exit(1)
	}
}

// runScenario uses new network, mount and PID namespaces, so that no packet leaves and no node outlives the run.
func runScenario(t *testing.T, name string, variables ...string) {
	testkit.NeedRoot(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c",
		`ip link set lo up && mkdir -p /run/netns && mount -t tmpfs none /run/netns && "$0"; exit $?`, self)
	cmd.Env = append(append(os.Environ(), variables...), scenarioVariable+"="+name, "FJORD_BIN="+testkit.Binary(t))
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Errorf("%s: %v", name, err)
	}
	if logs := os.Getenv("LOGS"); logs != "" {
		if err := os.CopyFS(filepath.Join(logs, t.Name()), os.DirFS(cmd.Dir)); err != nil {
			t.Error(err)
		}
	}
}

// atMost is report for a count or a ratio. A missed target fails the scenario at its end.
func atMost[T int | int64 | float64](what string, got, target T) {
	if !report(what, got, target) {
		missed.Store(true)
	}
}

// report prints a figure beside its target. Times and traffic are only reported, because they depend on the machine.
func report[T int | int64 | float64](what string, got, target T) (met bool) {
	met = got <= target // NaN misses it
	logf("%s: %s is %.4g, target %v", map[bool]string{true: "met", false: "MISSED"}[met], what, float64(got), target)
	return met
}

// conditions shows how far the times of a run can be trusted.
func conditions() string {
	load, _ := os.ReadFile("/proc/loadavg")
	return fmt.Sprintf("load average %s; %d of %d emulated packets over 50 ms late", strings.Fields(string(load))[0], latePackets.Load(), allPackets.Load())
}

func abort(format string, a ...any) {
	logf("aborted: %s (%s)", fmt.Sprintf(format, a...), conditions())
	os.Exit(3)
}
