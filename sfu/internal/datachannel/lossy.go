package datachannel

import "time"

// A lossy message should reach the client within half a second of its arrival at the sender's node.
const (
	// lossyLimit bounds the bytes of lossy messages in the backlog, and in the flight.
	lossyLimit = 128 << 10
	// lossyAge bounds the sum of a message's age and the current RTT when it leaves the backlog.
	lossyAge = 250 * time.Millisecond
	// lossyWait is how long a message may wait in any case, so that a distant client gets some.
	lossyWait = 30 * time.Millisecond
	// lossyGrace is how much longer its fragments may wait in the flight.
	lossyGrace = 70 * time.Millisecond
	// staleAge is the age at which a message is not even queued.
	staleAge = 400 * time.Millisecond
)

// deadline is when a lossy message must have left the backlog.
func (c *Channels) deadline(m waiting, now time.Time) time.Time {
	var rtt time.Duration
	if c.sender != nil {
		rtt = c.sender.window.rtt(now)
	}
	return m.queued.Add(max(lossyWait, lossyAge-rtt-m.queued.Sub(m.sent)))
}

func (c *Channels) dropExpired(now time.Time) {
	if c.backlog.lossyBytes > 0 {
		c.dropped += c.backlog.drop(func(f *flow, m waiting) bool { return f.lossy && c.hasExpired(f, m, now) })
	}
}

// hasExpired takes the first message of a flow. A single small message is no surplus: it waits behind
// a large reliable one, and leaves the flight at once. So it may spend lossyGrace in the backlog.
func (c *Channels) hasExpired(f *flow, m waiting, now time.Time) bool {
	deadline := c.deadline(m, now)
	if len(f.messages) == 1 && len(m.payload) <= fragmentSize {
		deadline = deadline.Add(lossyGrace)
	}
	return now.After(deadline)
}

func (c *Channels) queueLossy(m Message) {
	now := time.Now()
	if m.Sent.IsZero() {
		m.Sent = now
	}
	c.dropExpired(now)
	if ch, _ := c.state.byLabel(m.Label); ch == nil || c.backlog.lossyBytes >= lossyLimit || now.Sub(m.Sent) > staleAge {
		c.dropped++
		return
	}
	c.backlog.push(flowID{label: m.Label, source: m.Source, lossy: true}, waiting{payload: m.Payload, sent: m.Sent, queued: now})
}
