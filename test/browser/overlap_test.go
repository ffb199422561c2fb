//go:build e2e

package browser

import (
	"sync"
	"testing"
)

// cpuLoad is how much CPU time a test takes.
type cpuLoad int

const (
	// light tests mostly wait, or have only a few small cameras.
	light cpuLoad = iota
	// heavy tests keep about one core busy, and do not run beside each other.
	heavy
)

// Two tests at a time leave two cores some idle time. With three, Firefox took minutes to start.
const maxOverlapping = 2

// overlapping counts the tests of each load. The heavy ones form the longest chain, so no light test takes the place of one.
var overlapping = struct {
	*sync.Cond
	running      map[cpuLoad]int
	waitingHeavy int
}{Cond: sync.NewCond(&sync.Mutex{}), running: map[cpuLoad]int{}}

// mayStart is called with the lock held.
func mayStart(load cpuLoad) bool {
	o := &overlapping
	hasSlot, heavyRuns := o.running[light]+o.running[heavy] < maxOverlapping, o.running[heavy] > 0
	if load == heavy {
		return hasSlot && !heavyRuns
	}
	return hasSlot && (heavyRuns || o.waitingHeavy == 0)
}

// overlap runs a test beside another, after all tests that run alone. A test must run alone if it
// judges freezes, bandwidth or layers, needs the keyboard focus, or needs a large camera in the
// shared Chromium, which gives all pages at most the size that was opened first.
func overlap(t *testing.T, load cpuLoad) {
	t.Parallel()
	o := &overlapping
	o.L.Lock()
	defer o.L.Unlock()

	if load == heavy {
		o.waitingHeavy++
	}
	for !mayStart(load) {
		o.Wait()
	}
	if load == heavy {
		o.waitingHeavy--
	}
	o.running[load]++
	o.Broadcast()

	t.Cleanup(func() {
		o.L.Lock()
		defer o.L.Unlock()
		o.running[load]--
		o.Broadcast()
	})
}
