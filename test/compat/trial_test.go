//go:build e2e

package compat_test

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

const pollInterval = 250 * time.Millisecond

// trial is one run of a scenario. A wrong conclusion does not end it, so a failure shows all of them.
type trial struct {
	*deployment
	timeout time.Duration // of conclude
}

// await waits until cond is true, or the time is over.
func (r *trial) await(timeout time.Duration, cond func() bool) {
	wait.PollFor(timeout, pollInterval, cond)
}

// observe gives events that must not happen the time to happen.
func (r *trial) observe(d time.Duration) { time.Sleep(d) }

// conclusion is a count that a backend must get right at some point of a scenario.
type conclusion struct {
	subject string
	want    int
	got     func() int
}

func required(subject string, want int, got func() int) conclusion {
	return conclusion{subject, want, got}
}

// conclude waits until all conclusions are right at the same time.
func (r *trial) conclude(conclusions ...conclusion) {
	r.t.Helper()
	var wrong []string
	r.await(r.timeout, func() bool {
		wrong = nil
		for _, c := range conclusions {
			if got := c.got(); got != c.want {
				wrong = append(wrong, fmt.Sprintf("%s: %d, want %d", c.subject, got, c.want))
			}
		}
		return len(wrong) == 0
	})

	for _, text := range wrong {
		r.t.Error(text)
	}
}

// succeeds reports whether an operation that must work did.
func (r *trial) succeeds(subject string, err error) bool {
	r.t.Helper()
	if err != nil {
		r.t.Errorf("%s: %v", subject, err)
	}
	return err == nil
}
