package packetbus

import "time"

// A link shares its TCP connection with heartbeats and signaling, which wait behind all that is in flight.
const (
	minWindow, firstWindow = 24 << 10, 32 << 10
	// maxWindow is half of a distribution connection's buffer.
	maxWindow = 512 << 10
	// The window shrinks at a delay of two further RTTs, which a retransmission by TCP may take, within these limits.
	minQueue, maxQueue = 100 * time.Millisecond, 500 * time.Millisecond
	// restartAfter is the idle time after which the path is measured again.
	restartAfter = 10 * time.Second
)

// window limits the bytes in flight on a link by their queueing delay.
type window struct {
	limit, bytes int
	number       uint64
	flight       []flight
	sentAt       time.Time
	rtt          time.Duration // the least one; 0: unknown
	latest       time.Duration
}

type flight struct {
	number uint64
	size   int
	at     time.Time
}

func (w *window) open() bool { return w.bytes < w.limit }

// overdue reports whether the last message or its response may be lost.
func (w *window) overdue(now time.Time) bool { return w.bytes > 0 && now.Sub(w.sentAt) >= pollPeriod }

// queued estimates how long a message would wait in the network now.
func (w *window) queued(now time.Time) time.Duration {
	if len(w.flight) == 0 {
		return 0
	}
	return max(w.latest, now.Sub(w.flight[0].at)) - w.rtt
}

// add returns the number of a message.
func (w *window) add(size int, now time.Time) uint64 {
	if now.Sub(w.sentAt) > restartAfter {
		w.limit, w.rtt, w.latest = min(w.limit, firstWindow), 0, 0
	}
	w.number++
	w.bytes, w.sentAt = w.bytes+size, now
	if size > 0 {
		w.flight = append(w.flight, flight{number: w.number, size: size, at: now})
	}
	return w.number
}

// seen takes a response. Earlier messages have arrived or are lost, so they are no longer in flight.
func (w *window) seen(number uint64, now time.Time) {
	used := 2*w.bytes >= w.limit
	for len(w.flight) > 0 && w.flight[0].number <= number {
		f := shift(&w.flight)
		w.bytes -= f.size
		delay := max(now.Sub(f.at), 1)
		if w.latest = delay; w.rtt == 0 || delay < w.rtt {
			w.rtt = delay
		}
		if delay > w.rtt+min(max(2*w.rtt, minQueue), maxQueue) {
			w.limit = max(w.limit-f.size/2, minWindow)
		} else if used {
			w.limit = min(w.limit+f.size, maxWindow)
		}
	}
}
