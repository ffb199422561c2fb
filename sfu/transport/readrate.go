package transport

import "time"

const (
	// pollPeriod is the time between reads of a busy socket. A wake-up and the cold caches after it
	// cost more than forwarding a packet in a small room.
	pollPeriod = int64(2 * time.Millisecond)
	// From fastPollFrom datagrams per ratePeriod on, the period is halved. Reads are large enough by
	// then, and Linux's default receive buffer holds fewer than 200 full datagrams.
	fastPollFrom = 1600
	// Polling begins at pollFrom datagrams per ratePeriod, and ends below pollUntil. With fewer, most
	// polls would find nothing.
	pollFrom   = 300
	pollUntil  = 200
	ratePeriod = int64(100 * time.Millisecond)
)

// readRate decides whether the socket is busy enough to be polled.
type readRate struct {
	polling   bool
	fast      bool
	datagrams int64
	since     int64
}

// add counts datagrams, and reports whether polling has changed.
func (r *readRate) add(datagrams int, now int64) (changed bool) {
	r.datagrams += int64(datagrams)
	elapsed := now - r.since
	if elapsed < ratePeriod {
		return false
	}
	rate, before := r.datagrams*ratePeriod/elapsed, r.polling
	*r = readRate{polling: rate >= pollFrom || before && rate >= pollUntil, fast: rate >= fastPollFrom, since: now}
	return r.polling != before
}

// period is the time until the next poll.
func (r *readRate) period() int64 {
	if r.fast {
		return pollPeriod / 2
	}
	return pollPeriod
}

// budget is how long the reader may forward media before it reads again.
func (r *readRate) budget() int64 {
	if r.polling && !r.fast {
		return 2 * inlineBudget
	}
	return inlineBudget
}
