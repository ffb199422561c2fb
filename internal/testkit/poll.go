package testkit

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// pollEvery is the pause between two looks at a condition.
const pollEvery = 20 * time.Millisecond

// Slack is how many times its limit a promised duration may take in a test: the
// limits are those of a quiet machine, and tests also run on busy ones.
const Slack = 3

// Tolerated is how long a promised duration may take in a test: Slack times as long, and exactly as long in a simulation.
func Tolerated(limit time.Duration) time.Duration {
	if Simulated() {
		return limit
	}
	return Slack * limit
}

// Within waits for a state that a quiet machine reaches in about the usual time. That time is no
// promise, so the test fails only after wait.Timeout, or Slack times usual if that is longer.
// In a simulation, which no load delays, it fails after usual.
// It logs and returns how long the wait took.
func Within(t testing.TB, usual time.Duration, what string, cond func() bool) time.Duration {
	t.Helper()
	if Simulated() {
		return poll(t, usual, usual, what, cond)
	}
	return poll(t, usual, max(wait.Timeout, Slack*usual), what, cond)
}

// Deadline is Within for a time that the product promises, such as that of detecting a dead node.
// The test fails after Tolerated(limit), before a slower fallback could reach the same state.
func Deadline(t testing.TB, limit time.Duration, what string, cond func() bool) time.Duration {
	t.Helper()
	return poll(t, limit, Tolerated(limit), what, cond)
}

func poll(t testing.TB, expected, timeout time.Duration, what string, cond func() bool) time.Duration {
	t.Helper()
	took, ok := wait.PollFor(timeout, pollEvery, cond)
	if !ok {
		t.Fatalf("%s: not within %s (expected within %s)", what, timeout, expected)
	}
	t.Logf("%s: after %s (expected within %s)", what, took.Round(time.Millisecond), expected)
	return took
}

// During polls cond for the whole duration and fails the test as soon as it
// is false: for things that must not change.
func During(t testing.TB, d time.Duration, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(5 * pollEvery) {
		if !cond() {
			t.Fatalf("%s: no longer true", what)
		}
	}
}
