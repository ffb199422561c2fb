// Package wait lets a test wait for a state. It imports only the standard
// library, so the tests of every package can use it.
package wait

import (
	"testing"
	"time"
)

// Timeout bounds every wait for a state. It is generous because it must hold
// on a busy machine, and it costs nothing when the test passes. It is not a
// promise of the product: a test asserts such a deadline separately.
const Timeout = 60 * time.Second

// The polling interval grows with the time waited, so short waits end promptly
// and long ones use little CPU.
const (
	minInterval = time.Millisecond
	maxInterval = 20 * time.Millisecond
)

// For polls cond until it is true and returns how long that took. It fails the
// test after Timeout, with what as the description of the expected state.
func For(t testing.TB, what string, cond func() bool) time.Duration {
	t.Helper()
	took, ok := Poll(cond)
	if !ok {
		t.Fatalf("%s: not within %s", what, Timeout)
	}
	return took
}

// Poll is For for callers that report the failure themselves.
func Poll(cond func() bool) (took time.Duration, ok bool) {
	return PollFor(Timeout, minInterval, cond)
}

// PollFor is Poll with a timeout of the caller's, and a shortest interval for conditions that are
// costly to evaluate.
func PollFor(timeout, interval time.Duration, cond func() bool) (took time.Duration, ok bool) {
	begin := time.Now()
	for {
		// The clock is read first, so cond gets one more call after a pause of the process.
		waited := time.Since(begin)
		if ok := cond(); ok || waited >= timeout {
			return time.Since(begin), ok
		}
		time.Sleep(max(min(waited/20, maxInterval), interval))
	}
}

// Receive returns the next value of c, or the zero value if c is closed. It
// fails the test after Timeout.
func Receive[T any](t testing.TB, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(Timeout):
		t.Fatalf("%s: not within %s", what, Timeout)
	}
	return v
}
