//go:build e2e

package compat_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

const (
	pollInterval = 250 * time.Millisecond
	// shortWait limits each wait of an irrelevant trial.
	shortWait = 3 * time.Second
)

// trial is one run of a scenario with one version. A wrong result of the server becomes a
// conclusion and does not end the test, because releases have known faults.
type trial struct {
	*deployment
	conclusions []conclusion
	timeout     time.Duration // of conclude
	// irrelevant is set for the older version once the newer one has been right in everything.
	// No result can then change the verdict, so waiting for a faulty release would be wasted.
	irrelevant atomic.Bool
}

func (r *trial) run(d *deployment, play func(*trial)) {
	r.deployment, r.timeout = d, wait.Timeout
	play(r)
}

// await reports whether cond became true in time.
func (r *trial) await(timeout time.Duration, cond func() bool) (ok bool) {
	began := time.Now()
	wait.PollFor(timeout, pollInterval, func() bool {
		ok = cond()
		return ok || r.irrelevant.Load() && time.Since(began) > shortWait
	})
	return ok
}

// observe gives events that must not happen the time to happen.
func (r *trial) observe(d time.Duration) { r.await(d, func() bool { return false }) }

// check reads a conclusion.
type check func() conclusion

// required is a count that the newer version must get right.
func required(subject string, want int, got func() int) check {
	return func() conclusion { return conclusion{subject, fmt.Sprint(got()), fmt.Sprint(want), true} }
}

// compared is a count that the newer version must get right if the older one does.
func compared(subject string, want int, got func() int) check {
	return func() conclusion { return conclusion{subject, fmt.Sprint(got()), fmt.Sprint(want), false} }
}

// conclude waits until all checks are right at the same time, and records their last results.
func (r *trial) conclude(checks ...check) {
	last := make([]conclusion, len(checks))
	r.await(r.timeout, func() bool {
		for i, c := range checks {
			last[i] = c()
		}
		return !slices.ContainsFunc(last, conclusion.wrong)
	})
	r.conclusions = append(r.conclusions, last...)
}

// succeeds records the result of an operation that must work, and reports whether it did.
func (r *trial) succeeds(subject string, err error) bool {
	c := conclusion{subject: subject, got: "yes", want: "yes", required: true}
	if err != nil {
		c.got = fmt.Sprintf("no (%v)", err)
	}
	r.conclusions = append(r.conclusions, c)
	return err == nil
}
