package webhook

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
)

const (
	// deployTime is how long a failure is taken for a deploy of the receiver, which retries should end soon.
	deployTime = 3 * time.Minute
	// maxBackoff applies while a receiver is down. It is in units of Options.Backoff.
	maxBackoff = 15
	// deployBackoff is the longest backoff of a refused event within deployTime, in the same units.
	deployBackoff = 30
	// After longOutage of ambiguous failures, a room retries every longBackoff, because each attempt may
	// run a handler.
	longOutage  = 2 * time.Hour
	longBackoff = 5 * time.Minute
	// earlyAttempts is the number of refusals from which an event is retried only on its schedule.
	earlyAttempts = 18
	// stuckAfter is how often an event fails before other rooms' successes show that the fault is its own.
	stuckAfter = 4
	// outageAfter is the number of consecutive failures from which a host counts as down.
	outageAfter = 16
	// outageRetries is how many retries such a host gets per Options.Backoff, however many rooms wait.
	outageRetries = 10
)

// unknownStatus is that of an event which an earlier process has tried.
const unknownStatus = -1

// failure is the retry state of an event.
type failure struct {
	eventlog.Stamp
	id          string
	outlives    bool // see room.OutlivesRoom
	refusals    int
	since, last time.Time // of its first refusal, and of its last attempt
	status      int       // of that attempt
	down        bool      // that attempt found the receiver down
	stuck       bool      // its ambiguous failures count as refusals
	passed      bool      // the receiver has accepted a later event
	forced      bool      // an operator has asked for a retry
	timer       *time.Timer
}

func (f *failure) young(now time.Time) bool { return now.Sub(f.since) < deployTime }

// due is the time of a refused event's next retry. It depends on the time since the first refusal, so
// that early attempts do not shorten the fast phase. The default options give 19 attempts.
func (f *failure) due(o *Options) time.Time {
	if f.forced {
		return f.last
	}
	gap := f.last.Sub(f.since)
	switch {
	case gap < deployTime:
		gap = min(2*gap, deployBackoff*o.Backoff)
	case f.refusals >= earlyAttempts-2:
		gap *= 3
	}
	due := f.last.Add(max(min(gap, o.RetryFor/4), o.Backoff))
	if expiry := time.UnixMicro(f.Time).Add(o.RetryFor + time.Millisecond); f.last.Before(expiry) && expiry.Before(due) {
		return expiry
	}
	return due
}

// failures is sorted by stamp.
type failures []*failure

// before counts the events that are older than s.
func (list failures) before(s eventlog.Stamp) int {
	i, _ := slices.BinarySearchFunc(list, s, func(f *failure, s eventlog.Stamp) int { return f.Compare(s) })
	return i
}

func (list failures) has(f *failure) bool {
	i := list.before(f.Stamp)
	return i < len(list) && list[i] == f
}

func (list *failures) add(f *failure) {
	if !list.has(f) {
		*list = slices.Insert(*list, list.before(f.Stamp), f)
	}
}

func (list *failures) remove(f *failure) {
	if list.has(f) {
		*list = without(*list, list.before(f.Stamp))
	}
}

func without[S ~[]E, E any](list S, i int) S {
	if i == 0 { // the usual case must not move a whole backlog
		clear(list[:1])
		return list[1:]
	}
	return slices.Delete(list, i, i+1)
}

// outage is the retry state of a room whose receiver is down. A success resets it.
type outage struct {
	failures  int
	successes int       // of the URL, at the last failure
	since     time.Time // of the first of consecutive ambiguous failures
	skippedAt time.Time // when a later event was last let through
	skip      bool      // the next waiting event may have an attempt
	retryAt   time.Time
}

// backOff doubles the backoff with each failure. Its jitter spreads the retries of rooms that failed together.
func (o *outage) backOff(from time.Time, unit time.Duration) {
	d := min(unit<<min(o.failures, 8), maxBackoff*unit)
	if !o.since.IsZero() && from.Sub(o.since) > longOutage {
		d = longBackoff
	}
	o.failures++
	o.retryAt = from.Add(d - rand.N(d/2+1))
}

// admitsRetry limits the retries to a host that is down. First attempts are not limited.
func (h *hostQueue) admitsRetry(unit time.Duration) bool {
	now := time.Now()
	if h.failures >= outageAfter && now.Before(h.nextRetry) {
		return false
	}
	h.nextRetry = now.Add(unit / outageRetries)
	return true
}
