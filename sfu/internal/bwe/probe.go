package bwe

import (
	"math"
	"time"
)

// A probe is short, so that one that exceeds the capacity queues audio for only about 50 ms.
const (
	probeLength = int64(120 * time.Millisecond)
	// Probe rates as multiples of the estimate: after a successful probe, and otherwise.
	boldRatio    = 2.2
	carefulRatio = 1.5
	probeStep    = 80_000 // bit/s above the estimate, at least
	probeMost    = 20_000 // bytes of padding at once
	probeTimeout = int64(1500 * time.Millisecond)
	// probeMargin is the share of a probe's measured rate that becomes the estimate.
	probeMargin = 0.9

	// The interval after a failed probe doubles after steadyProbes failures in a row.
	probeInterval = int64(1200 * time.Millisecond)
	steadyProbes  = 12
	idleInterval  = int64(8 * time.Second)

	// A token bucket lets a probe pass but not the video that follows. So the wait after
	// congestion doubles each time that congestion follows a raise.
	firstHold   = int64(time.Second)
	longestHold = int64(16 * time.Second)
	raiseBlame  = int64(4 * time.Second)

	// A loss test sends half as much again. If the loss is random, the same share arrives.
	lossTestLength = int64(300 * time.Millisecond)
	lossTestRatio  = 1.5
	lossTestStep   = 250_000 // bit/s more, at least, so that there are enough packets to compare

	// A probe measures a rate only if this much of it arrived.
	shownPackets = 5
	shownTime    = int64(50 * time.Millisecond)
)

// probe is a period in which padding fills the send rate up to a target.
type probe struct {
	start, end int64 // start is 0 if there is no probe
	rate       float64
	base       int64   // bytes sent before the start
	paddedAt   int64   // when padding was last due
	tested     float64 // the loss that a loss test examines; 0 for other probes
	ratio      float64 // of a loss test's rate to the rate before it
	cluster    cluster
}

// probing schedules probes.
type probing struct {
	probe
	next     int64 // earliest start
	bold     bool  // the last probe was successful
	failures int
	raisedAt int64
	hold     int64
}

// Probe returns how many bytes of padding to send now in order to find out whether wanted
// bit/s would fit, or whether loss is random. wanted is 0 if the estimate is enough. Call it
// regularly, about every 10 ms while State reports Probing, and pass the padding to Sent.
func (e *Estimator) Probe(now int64, wanted int) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.wanted = float64(wanted)
	e.expire(now)
	e.limited = e.limited && (wanted > 0 || e.competing || e.rate < e.wide())
	p := &e.probing
	switch {
	case p.start == 0:
		e.startProbe(now)
		return 0
	case now > p.end:
		e.judgeProbe(now)
		e.publish()
		return 0
	}
	due := int64(p.rate) * (now - p.start) / (8 * int64(time.Second))
	bytes := int(min(max(due-(e.ledger.sentBytes()-p.base), 0), probeMost))
	if bytes > 0 {
		p.paddedAt = now
	}
	return bytes
}

// SkipProbes replaces Probe for a sender that cannot send padding. Persistent loss then counts as
// random, and a limit expires instead of being probed.
func (e *Estimator) SkipProbes(now int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p := e.probing.probe; p.tested > 0 {
		e.judgeLossTest(&p, now)
	}
	e.wanted, e.probing.probe = 0, probe{}
	e.expire(now)
	e.expireLimit(now)
}

func (e *Estimator) startProbe(now int64) {
	p := &e.probing
	target, next := e.wanted, p.next
	if target <= e.rate && e.limited { // nothing waits for it, so failed probes are repeated rarely
		if target = e.wide(); !p.bold {
			next += idleInterval
		}
	}
	if target <= e.rate || now < next || e.competing || e.queue.since != 0 {
		return
	}
	ratio := carefulRatio
	if p.bold || !e.limited {
		ratio = boldRatio
	}
	rate := min(1.15*target/probeMargin, max(ratio*e.rate, e.rate+probeStep))
	p.probe = probe{start: now, end: now + probeLength, rate: rate, base: e.ledger.sentBytes(), paddedAt: now}
}

// startLossTest replaces any other probe.
func (e *Estimator) startLossTest(loss float64, now int64) {
	sending := e.received() / (1 - loss)
	rate := max(lossTestRatio*sending, sending+lossTestStep)
	e.probing.probe = probe{start: now, end: now + lossTestLength, rate: rate, base: e.ledger.sentBytes(), tested: loss, ratio: rate / sending}
}

// covers reports whether a packet with this send time belongs to the probe.
func (p *probe) covers(sent int64) bool { return p.start != 0 && sent >= p.start && sent <= p.end }

// judgeProbe ends a probe whose feedback is complete or overdue.
func (e *Estimator) judgeProbe(now int64) {
	p := e.probing.probe
	complete := e.newestSent >= p.paddedAt
	if p.tested > 0 {
		complete = e.newestSent >= p.end+e.queue.jitter()
	}
	if p.start == 0 || now <= p.end || !complete && now-p.end < probeTimeout {
		return
	}
	e.probing.probe = probe{}
	if p.tested > 0 {
		e.judgeLossTest(&p, now)
		return
	}
	shown := min(p.cluster.rate()/(1-e.randomLoss()), p.rate)
	if probeMargin*shown > e.rate {
		e.rate, e.probing.raisedAt = probeMargin*shown, now
	}
	e.probing.finished(shown > 0.85*p.rate, now)
}

// judgeLossTest compares the share that arrived with the geometric mean of the shares that
// random loss and a fixed capacity predict. Without padding, the two predict the same, and the
// loss counts as random.
func (e *Estimator) judgeLossTest(p *probe, now int64) {
	c := &p.cluster
	if p.paddedAt != 0 && c.packets >= shownPackets && 1-c.loss.value() < (1-p.tested)/math.Sqrt(p.ratio) {
		e.cut(overloadCut, min(c.rate(), p.rate*(1-p.tested)/p.ratio), now)
		return
	}
	e.loss.verified = p.tested
	e.loss.restart(now)
}

func (p *probing) finished(successful bool, now int64) {
	if p.bold = successful; successful {
		p.failures = 0
		return
	}
	p.next = now + probeInterval
	if p.failures++; p.failures > steadyProbes {
		p.next += probeInterval
	}
}

// congested cancels a probe and postpones the next one.
func (p *probing) congested(now, previous int64) {
	switch {
	case p.raisedAt > previous && now-p.raisedAt < raiseBlame:
		p.hold = min(2*max(p.hold, firstHold), longestHold)
	case now-previous > 2*longestHold || p.hold == 0:
		p.hold = firstHold
	}
	p.probe, p.bold, p.next = probe{}, false, now+p.hold
}

// cluster is the feedback about the packets of a probe.
type cluster struct {
	packets, bytes int // that arrived
	firstSize      int
	first, last    delivery
	loss           ratio // bytes
}

func (c *cluster) add(d delivery, size int) {
	if c.packets == 0 {
		c.firstSize, c.first, c.last = size, d, d
	}
	c.packets++
	c.bytes += size
	c.last = delivery{max(c.last.sent, d.sent), max(c.last.arrived, d.arrived)}
}

// rate is a lower bound of the capacity in bit/s: the smaller of the send rate and the arrival
// rate. It is 0 if too little arrived.
func (c *cluster) rate() float64 {
	span := max(c.last.sent-c.first.sent, c.last.arrived-c.first.arrived)
	if c.packets < shownPackets || span < shownTime {
		return 0
	}
	return bitrate(c.bytes-c.firstSize, span)
}
