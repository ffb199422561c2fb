package transport

import "time"

const (
	// pollPeriod is the time between reads of a busy socket. A wake-up and the cold caches after it
	// cost more than forwarding a packet in a small room.
	pollPeriod = int64(time.Millisecond)
	// Polling begins at pollFrom datagrams per ratePeriod, and ends below pollUntil. With fewer, most
	// polls would find nothing.
	pollFrom   = 300
	pollUntil  = 200
	ratePeriod = int64(100 * time.Millisecond)
)

// readRate decides whether the socket is busy enough to be polled.
type readRate struct {
	polling   bool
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
	*r = readRate{polling: rate >= pollFrom || before && rate >= pollUntil, since: now}
	return r.polling != before
}
