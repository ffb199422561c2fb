package dist

import (
	"sync/atomic"
	"time"
)

// Stats of a link. Bytes count framing and ticks; messages do not count ticks.
type Stats struct {
	BytesIn, BytesOut, MessagesIn, MessagesOut uint64

	Queued  int    // bytes waiting to be written, 128 more for each message
	Dropped uint64 // received messages that made no sense, or only in part
	Ticks   uint64 // received ticks
}

// counters are the live Stats.
type counters struct {
	bytesIn, bytesOut, messagesIn, messagesOut, dropped, ticks atomic.Uint64
}

// Stats counts traffic since the link began.
func (l *Link) Stats() Stats {
	return Stats{
		BytesIn: l.stats.bytesIn.Load(), BytesOut: l.stats.bytesOut.Load(),
		MessagesIn: l.stats.messagesIn.Load(), MessagesOut: l.stats.messagesOut.Load(),
		Queued: l.queue.queued(), Dropped: l.stats.dropped.Load(), Ticks: l.stats.ticks.Load(),
	}
}

// Unanswered is how long the link has written nothing, if the peer has sent something in that time. Otherwise it is 0.
func (l *Link) Unanswered() time.Duration {
	if l.clock.read.Load() <= l.clock.write.Load() {
		return 0
	}
	return l.clock.idle()
}

// Path is what the kernel has measured on a link's TCP connection. The peer's kernel sends the
// acknowledgements, so a slow or frozen process does not change it.
type Path struct {
	MinRTT        time.Duration // the lowest of the last minutes: the distance without queues
	RTT           time.Duration // smoothed
	RTTVariation  time.Duration // its mean deviation
	Segments      uint64        // sent with data, retransmissions included
	Retransmitted uint64        // without those that the peer has reported as duplicates, so it can fall
}

// BaseRTT estimates the RTT without short-lived queues. MinRTT stays low for minutes after a route has
// become longer, so a steady RTT that delayed acknowledgements cannot explain replaces it.
func (p Path) BaseRTT() time.Duration {
	if steady := p.RTT - 2*p.RTTVariation; steady >= p.MinRTT+distantRTT {
		return steady
	}
	return p.MinRTT
}

// Path is zero on systems other than Linux, and once the link is closed.
func (l *Link) Path() Path {
	if tcp, ok := simulated(l.conn); ok {
		return Path{MinRTT: tcp.RoundTripTime(), RTT: tcp.RoundTripTime()}
	}
	return pathOf(l.conn)
}
