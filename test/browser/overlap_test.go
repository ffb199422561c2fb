//go:build e2e

package browser

import "testing"

// cpuLoad is how much CPU time a test takes.
type cpuLoad int

const (
	// light tests mostly wait, or have only a few small cameras.
	light cpuLoad = iota
	// heavy tests keep about one core busy, and do not run beside each other.
	heavy
)

// Two tests at a time leave two cores some idle time. With three, Firefox took minutes to start.
var anySlot, heavySlot = make(chan struct{}, 2), make(chan struct{}, 1)

// overlap runs a test beside another, after all tests that run alone. A test must run alone if it
// judges freezes, bandwidth or layers, needs the keyboard focus, or needs a large camera in the
// shared Chromium, which gives all pages at most the size that was opened first.
func overlap(t *testing.T, load cpuLoad) {
	t.Parallel()
	take := func(slot chan struct{}) {
		slot <- struct{}{}
		t.Cleanup(func() { <-slot })
	}
	if load == heavy {
		take(heavySlot)
	}
	take(anySlot)
}
