//go:build bench && linux

// Package latency compares what the same clients wait for on several servers. See README.md.
package latency

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// isolatedVariable is set for the process that runs inside the benchmark's namespaces.
const isolatedVariable = "FJORD_LATENCY_ISOLATED"

// group is a workload that ROWS can select.
type group struct {
	name      string
	run       func(*trial)
	inBrowser bool
	fjordOnly bool
	turnTCP   bool // Fjord gets a port for TURN over TCP
	onRequest bool // it is not in a default run
}

var groups = []group{
	{name: "browser", run: browserCall, inBrowser: true},
	{name: "client", run: ownClient, inBrowser: true, turnTCP: true},
	{name: "api", run: api},
	{name: "small", run: small},
	{name: "cursors", run: func(t *trial) { cursors(t, 10, 30, 1.5) }},
	{name: "meeting", run: meeting},
	{name: "permissions", run: permissions},
	{name: "audience", run: audience},
	{name: "file", run: func(t *trial) { file(t, 10) }},
	{name: "flood", run: flood},
	{name: "fishjam", run: fishjam, fjordOnly: true},
	{name: "memory", run: func(t *trial) { fillAudience(t) }, onRequest: true},
	{name: "more-cursors", run: moreCursors, onRequest: true},
	{name: "more-files", run: func(t *trial) { file(t, 1); file(t, 30) }, onRequest: true},
	{name: "far-file", run: browserFile, inBrowser: true, onRequest: true},
}

// trial is one round of one group, on servers that were started for it.
type trial struct {
	*testing.T
	*server
	column  column
	table   *table
	browser *browser // nil unless the group needs one
}

// check fails the trial with its first error. Any goroutine may call it.
func (t *trial) check(err error) {
	t.Helper()
	if err != nil && !t.Failed() {
		t.Error(err)
	}
}

// put records a figure, unless an error has made it meaningless.
func (t *trial) put(k kind, row string, value float64) {
	if !t.Failed() {
		t.table.add(k, row, t.column, value)
	}
}

func TestBenchLatency(t *testing.T) {
	columns, chosen := chosenColumns(t), chosenGroups(t) // builds the binaries while Go can still download modules
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("ROUNDS"), "1"))
	if err != nil || rounds < 1 {
		t.Fatalf("ROUNDS is %q, want a positive number", os.Getenv("ROUNDS"))
	}
	if os.Getenv(isolatedVariable) == "" {
		runIsolated(t)
		return
	}
	debug.SetGCPercent(400) // the clients' garbage collection delays their events
	began, results, link := time.Now(), &table{columns: columns}, startNetwork(t)
	for _, g := range chosen {
		t.Run(g.name, func(t *testing.T) { g.measure(t, results, link, rounds) })
	}
	load, _ := os.ReadFile("/proc/loadavg")
	fmt.Printf("\n%s\nROUNDS=%d; %.0f s; load average %.4s\n\n", results.markdown(), rounds, time.Since(began).Seconds(), load)
	for _, f := range results.judge() {
		fmt.Println("-", f.text)
		if f.fails {
			t.Fail()
		}
	}
}

// measure alternates between the columns, so that a change of the machine's load affects all of them.
func (g group) measure(t *testing.T, results *table, link *link, rounds int) {
	began := time.Now()
	var b *browser
	if g.inBrowser {
		b = startBrowser(t, link)
	}
	for range rounds {
		for _, c := range results.columns {
			if g.fjordOnly && c.name == liveKit {
				continue
			}
			t.Run(c.String(), func(t *testing.T) {
				g.run(&trial{T: t, server: startServer(t, c, g.turnTCP), column: c, table: results, browser: b})
			})
		}
	}
	fmt.Printf("%s took %.0f s\n", g.name, time.Since(began).Seconds())
}

func chosenGroups(t *testing.T) (chosen []group) {
	if os.Getenv("ROWS") == "" {
		return slices.DeleteFunc(slices.Clone(groups), func(g group) bool { return g.onRequest })
	}
	for name := range strings.SplitSeq(os.Getenv("ROWS"), ",") {
		i := slices.IndexFunc(groups, func(g group) bool { return g.name == name })
		if i < 0 {
			t.Fatalf("ROWS has %q, which is not a group", name)
		}
		chosen = append(chosen, groups[i])
	}
	return chosen
}

// runIsolated runs the test again in new network, mount and PID namespaces, so that no packet
// leaves and no process outlives the run.
func runIsolated(t *testing.T) {
	testkit.NeedRoot(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c",
		`mkdir -p /run/netns && mount -t tmpfs none /run/netns && "$0" "$@"; exit $?`, self, "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), isolatedVariable+"=yes", "FJORD_BIN="+testkit.Binary(t))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdout, os.Stderr, testkit.SignalOnExit(syscall.SIGKILL)
	if err := cmd.Run(); err != nil {
		t.Errorf("a target was missed or a group has failed: %v", err)
	}
}
