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

	// A client collects its transport-wide feedback for 50 to 250 ms, so that may wait longer than media.
	// Its socket is polled from feedbackFrom datagrams per ratePeriod on, whenever about feedbackBatch are waiting.
	feedbackPeriod = int64(20 * time.Millisecond)
	feedbackFrom   = 15
	feedbackUntil  = 5
	feedbackBatch  = 24
)

// readRate decides whether the socket is busy enough to be polled.
type readRate struct {
	polling   bool
	feedback  bool  // the socket gets nothing else
	rate      int64 // in the last ratePeriod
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
	from, until := int64(pollFrom), int64(pollUntil)
	if r.feedback {
		from, until = feedbackFrom, feedbackUntil
	}
	*r = readRate{polling: rate >= from || before && rate >= until, feedback: r.feedback, rate: rate, since: now}
	return r.polling != before
}

// period is the time until the next poll.
func (r *readRate) period() int64 {
	if r.feedback {
		return min(max(feedbackBatch*ratePeriod/max(r.rate, 1), pollPeriod/2), feedbackPeriod)
	}
	if r.rate >= fastPollFrom {
		return pollPeriod / 2
	}
	return pollPeriod
}

// budget is how long the reader may forward media before it reads again.
func (r *readRate) budget() int64 {
	if r.polling && r.rate < fastPollFrom {
		return 2 * inlineBudget
	}
	return inlineBudget
}
