//go:build e2e

package panics

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/panics"
	"github.com/fjord-media/fjord/internal/testkit/panics/point"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	recoveryLimit = 10 * time.Second
	exitLimit     = 5 * time.Second
)

// TestPanics builds the instrumented server once for all of its parts.
func TestPanics(t *testing.T) {
	testkit.NeedRoot(t)
	program := panics.Build(t)
	t.Run("known", func(t *testing.T) { knownFunctions(t, program) })
	t.Run("recurring", func(t *testing.T) { recurringPanics(t, program) })
	t.Run("items", func(t *testing.T) { itemFunctions(t, program) })
	t.Run("spanning", func(t *testing.T) { randomFunctions(t, startLab(t, program, 3, "spanning"), howMany(t, 5, 150)) })
	t.Run("transparent", func(t *testing.T) { randomFunctions(t, startLab(t, program, 2, "transparent"), howMany(t, 2, 50)) })
}

// howMany is the number of random functions: FJORD_PANICS if that is set.
func howMany(t *testing.T, short, long int) int {
	if testkit.Soak() {
		short = long
	}
	count, err := strconv.Atoi(cmp.Or(os.Getenv("FJORD_PANICS"), fmt.Sprint(short)))
	if err != nil {
		t.Fatalf("FJORD_PANICS: %v", err)
	}
	return count
}

// knownFunctions has one function for each fate. Release 0.6.0 stays broken after each but the first.
func knownFunctions(t *testing.T, program *panics.Program) {
	l := startLab(t, program, 2, "spanning")
	for _, c := range []struct {
		function string
		exits    bool
	}{
		{"internal/rooms/roomrecord.Edit.Do", false},                 // a room
		{"sfu/transport.Socket.demux", false},                        // a packet
		{"cluster/internal/cordonsync.Syncer.withCordonSync", false}, // a request, for which others wait
		{"cluster/internal/span.placer.regionOf", false},             // a connection, under the node's lock
		{"http/internal/metrics.distributions.Collect", false},       // a scrape
		{"internal/base/rawio.transfer", false},                      // a link, on the goroutine of a request
		{"cluster/internal/saturation.judge", false},                 // a loop that restarts
		{"cluster/internal/span.exchange.receiveLocked", true},       // a registered process
		{"internal/state/statestore.Store.writeQueued", true},        // a permanent loop
		{"cluster/internal/span.Service.tick", true},                 // another
	} {
		switch o := l.panicOnce(l.Nodes[0], c.function, 15*time.Second); {
		case !o.fired:
			t.Errorf("%s has not run", c.function)
		case o.exited != c.exits:
			t.Errorf("after a panic in %s, the node has exited: %t", c.function, o.exited)
		}
	}
	l.stop()
}

// randomFunctions makes functions that the work needs panic, one at a time. FJORD_FUNCTIONS names them instead.
func randomFunctions(t *testing.T, l *lab, count int) {
	l.keepCall()
	n := l.Nodes[0]
	functions := l.functionsOf(n, func() {
		for _, first := range l.Nodes {
			ctx, cancel := context.WithTimeout(t.Context(), 3*spanlab.Limit)
			if err := l.work(ctx, first); err != nil {
				t.Fatalf("without a panic: %v", err)
			}
			cancel()
		}
	})
	shuffle(t, functions)
	if named := strings.Fields(os.Getenv("FJORD_FUNCTIONS")); len(named) > 0 {
		functions, count = named, len(named)
	}
	var fired, exited int
	var slowest, slowestExit time.Duration
	for _, function := range functions {
		o := l.panicOnce(n, function, 0)
		if o.exited {
			exited, slowestExit = exited+1, max(slowestExit, o.took)
		} else {
			slowest = max(slowest, o.took)
		}
		if o.fired {
			fired++
		}
		if fired == count {
			break
		}
	}
	t.Logf("%d of %d functions have panicked. After %d the node exited, within %v. After the others it served again within %v.",
		fired, len(functions), exited, slowestExit.Round(time.Millisecond), slowest.Round(time.Millisecond))
	if fired < count {
		t.Errorf("only %d of %d functions have run", fired, count)
	}
	l.stop()
}

// shuffle sorts by a hash of the name, which keeps a seed's order the same although runs see slightly different functions.
func shuffle(t *testing.T, functions []string) {
	salt := seed.Rand(t).Uint64()
	rank := func(name string) string {
		return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, salt, t.Name(), name)))
	}
	slices.SortFunc(functions, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
}

type outcome struct {
	fired, exited bool
	took          time.Duration // from the panic until the node served again or exited
}

// panicOnce makes the next call of a function panic, and checks the result. It leaves the cluster working.
// The work runs once at each node, and again until the least time has passed.
func (l *lab) panicOnce(n *spanlab.Node, function string, least time.Duration) (o outcome) {
	l.t.Helper()
	l.keepCall()
	counted, logged := n.Metric("fjord_panics_total"), len(n.Log())
	firedAt := l.workUntilFired(n, function, least)
	if o.fired = !firedAt.IsZero(); !o.fired {
		return o
	}
	err := l.awaitRecovery(n, firedAt)
	o.took = time.Since(firedAt)
	o.exited = n.Exited()
	switch {
	case o.exited:
		want := 1
		if onLibraryGoroutine(n.Log()[logged:]) {
			want = 2 // the runtime's status
		}
		if code := n.WaitExit(l.t, exitLimit); code != want || o.took > exitLimit {
			err = fmt.Errorf("it has exited with %d after %v", code, o.took)
		}
	case err == nil && n.Metric("fjord_panics_total") <= counted:
		err = fmt.Errorf("fjord_panics_total is still %v", counted)
	}
	if err != nil {
		l.t.Errorf("FJORD_FUNCTIONS=%s: %v\n%s", function, err, panicLines(n.Log()[logged:]))
		for _, n := range l.Nodes { // later functions need a working cluster
			n.Kill(l.t)
		}
	}
	l.t.Logf("%s: exited %t, after %v", function, o.exited, o.took.Round(time.Millisecond))
	for _, other := range l.Nodes {
		if other.Exited() {
			if other != n && err == nil {
				l.t.Errorf("FJORD_FUNCTIONS=%s: %s has exited too\n%s", function, other.Name, panicLines(other.Log()))
			}
			other.Start()
		}
	}
	l.awaitCluster()
	return o
}

// workUntilFired returns the time of the panic, or zero if the function has not run.
func (l *lab) workUntilFired(n *spanlab.Node, function string, least time.Duration) time.Time {
	state := l.controls[n].State(function)
	state.Store(point.Once)
	ctx, cancel := context.WithTimeout(l.t.Context(), least+3*spanlab.Limit)
	fired := make(chan time.Time, 1)
	go func() {
		_ = await(ctx, "the panic", func() bool { return state.Load() == point.Fired })
		cancel()
		fired <- time.Now()
	}()
	for i, began := 0, time.Now(); ctx.Err() == nil && (i < len(l.Nodes) || time.Since(began) < least); i++ {
		_ = l.work(ctx, l.Nodes[i%len(l.Nodes)]) // the panic may end any part of it
	}
	cancel()
	if at := <-fired; state.Swap(point.Seen) == point.Fired {
		return at
	}
	return time.Time{}
}

// awaitRecovery returns nil once the node serves or has exited, and otherwise why it did not serve within the limit.
func (l *lab) awaitRecovery(n *spanlab.Node, firedAt time.Time) error {
	ctx, cancel := context.WithDeadline(l.t.Context(), firedAt.Add(recoveryLimit))
	defer cancel()
	go func() {
		_ = await(ctx, "the exit", n.Exited)
		cancel()
	}()
	var first error
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, recoveryLimit/2)
		err := l.serves(attempt, n)
		cancel()
		if err == nil {
			return nil
		}
		first = cmp.Or(first, err)
		time.Sleep(100 * time.Millisecond)
	}
	if n.Exited() {
		return nil
	}
	return fmt.Errorf("the node neither serves nor exits: %w", first)
}

// onLibraryGoroutine reports whether the runtime has ended the process for a panic in a goroutine that another module has started.
func onLibraryGoroutine(log string) bool {
	_, crash, found := strings.Cut(log, "panic: "+point.Value)
	_, creator, _ := strings.Cut(crash, "created by ")
	return found && !strings.HasPrefix(creator, "github.com/fjord-media/")
}

// panicLines lists the places in the first stack after the injected panic, and adds the last lines of the log.
func panicLines(log string) string {
	_, rest, _ := strings.Cut(log, point.Value)
	stack, _, _ := strings.Cut(rest, "created by")
	places := regexp.MustCompile(`\w+/\w+\.go:\d+`).FindAllString(stack, 25)
	return strings.Join(places, " ") + "\n" + log[max(len(log)-300, 0):]
}
