// Package simlab runs the body of a cluster test in one of two labs. By default, whole servers run in the
// test's process, on the simulated time of testing/synctest and the network of simnet. With FJORD_LAB=real,
// the same body starts the binary in network namespaces, which needs root.
package simlab

import (
	"iter"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// Run runs a test that needs only Fjord and Go clients. The body must not call t.Run or t.Parallel.
func Run(t *testing.T, test func(*testing.T)) {
	t.Helper()
	switch lab := os.Getenv("FJORD_LAB"); lab {
	case "real":
		t.Parallel()
		test(t)
	case "", "simulated":
		Simulate(t, test)
	default:
		t.Fatalf("FJORD_LAB is %q: set it to real or simulated", lab)
	}
}

// Subtest is t.Run with Run.
func Subtest(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Run(t, test) })
}

// Simulate is Run for a test that has no real form, because it stalls links or disks, or asserts times that a busy machine misses.
func Simulate(t *testing.T, test func(*testing.T)) {
	t.Helper()
	collectRarely()
	testkit.Simulate(t, fjord, test)
}

// SimulateFrom is Simulate for a test with files or tokens of a real date.
func SimulateFrom(t *testing.T, begin time.Time, test func(*testing.T)) {
	t.Helper()
	collectRarely()
	testkit.SimulateFrom(t, begin, fjord, test)
}

// Seeds is seed.List for a test that has no real form, after the pinned seeds, which have found faults,
// unless FJORD_SEED names others.
// Only the simulated lab runs its long form, because the real lab would run the same simulations again.
// That form ends when OutOfTime says so.
func Seeds(t *testing.T, short, long int, pinned ...uint64) iter.Seq[uint64] {
	t.Helper()
	if os.Getenv("FJORD_LAB") == "real" {
		long = 0
	}
	if os.Getenv("FJORD_SEED") != "" {
		pinned = nil
	}

	seeds, outOfTime := slices.Concat(pinned, seed.List(t, short, long)), OutOfTime(t)
	return func(yield func(uint64) bool) {
		for _, number := range seeds {
			if outOfTime() || !yield(number) {
				return
			}
		}
	}
}

// searchTime is the real time that the long form of a random test gets. Those of make soak end before its benchmarks.
const searchTime = 15 * time.Minute

// OutOfTime returns a function that says whether the long form of a random test should end. Seeds that FJORD_SEED
// names have no limit. Call it outside a simulation; the function also works inside one.
func OutOfTime(t *testing.T) func() bool {
	t.Helper()
	var over atomic.Bool
	if testkit.Soak() && os.Getenv("FJORD_SEED") == "" {
		timer := time.AfterFunc(searchTime, func() { over.Store(true) })
		t.Cleanup(func() { timer.Stop() })
	}
	return over.Load
}

// collectRarely keeps each server from setting the garbage collector of the whole test process for low memory use.
var collectRarely = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" && os.Setenv("GOGC", "300") == nil {
		debug.SetGCPercent(300)
	}
})
