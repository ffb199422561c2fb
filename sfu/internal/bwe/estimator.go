package bwe

import (
	"sync"
	"sync/atomic"

	"github.com/pion/rtcp"
)

// Bounds of an estimate in bit/s.
const (
	Least = 30_000
	Most  = 100_000_000
)

// Estimator estimates one path. Sent may be called from any goroutine, and
// allocates only when more packets await feedback than ever before.
type Estimator struct {
	ledger   ledger
	estimate atomic.Int64

	mu         sync.Mutex
	times      arrivalTimes
	nextSeq    uint16 // after the newest reported packet
	gap        losses // since the newest packet that arrived
	newestSent int64  // of the packets that arrived
	feedbackAt int64
	// packets since TakeCounts; a packet that arrives after all takes its loss back
	reported, reportedLost int64

	arrives throughput
	queue   queueMonitor
	loss    lossMeter
	bursts  burstDetector
	probing probing
	stalls  stallFilter
	controller
}

// State is what is known about a path besides its bandwidth.
type State struct {
	// Limited is set from congestion until probes show that the path is wide. Otherwise the estimate is
	// only a lower bound.
	Limited bool
	// Competing is set while another flow keeps the bottleneck's queue full.
	Competing bool
	// Queued is set while packets wait in a queue, whichever flow fills it. Loss may follow sooner
	// than feedback can report it.
	Queued bool
	// Draining is set from a cut until the queue that caused it is gone.
	Draining bool
	// Probing is set while Probe may ask for padding.
	Probing bool
	// Loss is the share of packets (0 to 1) lost for other reasons than our own send rate.
	Loss float64
	// RandomLoss is the part of Loss that sending more does not increase.
	RandomLoss float64
	// Pace is set on a link that drops the tails of bursts: the multiple of the average bitrate
	// at which to send frames.
	Pace float64
}

// New makes an estimator that begins at start bit/s.
func New(start int) *Estimator {
	e := &Estimator{rate: float64(start)}
	e.publish()
	return e
}

// Sent notes that a packet of size bytes left with a transport-wide sequence
// number.
func (e *Estimator) Sent(seq uint16, size int, now int64) { e.ledger.sent(seq, size, now) }

// Prefetch reads what Sent needs into the CPU's cache. The result means nothing.
func (e *Estimator) Prefetch(seq uint16) uint64 {
	return e.ledger.prefetch(seq)
}

// Resent notes that a packet left again with the same sequence number. Its arrival time then
// says nothing about the queue.
func (e *Estimator) Resent(seq uint16) { e.ledger.arrived(seq) }

// Estimate is what the path can take, in bit/s.
func (e *Estimator) Estimate() int { return int(e.estimate.Load()) }

// State describes the path.
func (e *Estimator) State() State {
	e.mu.Lock()
	defer e.mu.Unlock()
	return State{
		Limited: e.limited, Competing: e.competing, Probing: e.probing.start != 0,
		Queued:   e.queue.since != 0 || e.competing,
		Draining: e.queue.since != 0 && e.congestedAt > e.queue.since && !e.competing,
		Loss:     e.loss.rate(), RandomLoss: e.randomLoss(), Pace: e.bursts.pace,
	}
}

// TakeCounts returns how many packets feedback has covered since the last call, and how many of
// them were lost, for whatever cause.
func (e *Estimator) TakeCounts() (packets, lost int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	packets, lost, e.reported, e.reportedLost = e.reported, e.reportedLost, 0, 0
	return packets, lost
}

// Feedback takes a client's report about when packets arrived. What it says
// about packets that were not sent is passed over.
func (e *Estimator) Feedback(fb *rtcp.TransportLayerCC, now int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	elapsed := max(now-e.feedbackAt, 0)
	e.feedbackAt = now
	e.loss.decay(elapsed)
	if int16(fb.BaseSequenceNumber-e.nextSeq) > 0 { // a report was lost: the window lacks its bytes
		e.queue.window = window{}
	}
	if next := fb.BaseSequenceNumber + fb.PacketStatusCount; int16(next-e.nextSeq) > 0 {
		e.nextSeq = next
	}
	e.times.walk(fb, func(seq uint16, at int64, received bool) {
		if received {
			e.arrived(seq, at)
		} else {
			e.missing(seq)
		}
	})
	if e.bursts.judge(now, elapsed); e.bursts.startedAt == now {
		e.loss.restart(now)
	}
	if e.limited {
		e.loss.forgetEnded()
	}
	e.followQueue(now)
	e.followLoss(now)
	e.judgeProbe(now)
	e.grow(now, elapsed)
	e.publish()
}

func (e *Estimator) missing(seq uint16) {
	p, ok := e.ledger.missing(seq)
	if !ok {
		return
	}
	e.reported, e.reportedLost = e.reported+1, e.reportedLost+1
	if e.stalls.covers(p.at) {
		return
	}
	e.gap = losses{e.gap.packets + 1, e.gap.bytes + p.size}
	if e.probing.covers(p.at) {
		e.probing.cluster.loss.add(p.size, p.size)
	}
	if e.queue.since == 0 && e.queue.jitter() < standingDelay { // else it is probably late
		e.bursts.add(p.at, p.size, true)
	}
}

func (e *Estimator) arrived(seq uint16, at int64) {
	p, ok := e.ledger.arrived(seq)
	if !ok {
		return
	}
	d := delivery{sent: p.at, arrived: at}
	e.arrives.add(at, p.size)
	probed := e.probing.covers(p.at)
	if probed {
		e.probing.cluster.add(d, p.size)
	}
	if p.lost {
		e.reportedLost--
		e.queue.compare(d, e.queue.newest)
		e.reordered(p, probed)
		return
	}
	if probed {
		e.probing.cluster.loss.add(0, p.size)
	}
	e.reported++
	gap := e.gap
	e.gap, e.newestSent = losses{}, max(e.newestSent, p.at)
	if e.stalls.begins(d) {
		e.queue.clear()
	}
	if e.stalls.covers(p.at) {
		return
	}
	standing := e.queue.add(d, p.size, gap)
	if !standing {
		e.bursts.add(p.at, p.size, false)
	}
	if !probed && (!standing || e.competing || e.afterCut(p.at)) && p.at > max(e.congestedAt, e.bursts.startedAt) {
		e.loss.add(p.size, gap)
	}
}

// reordered takes a packet that an earlier report called lost.
func (e *Estimator) reordered(p found, probed bool) {
	e.loss.late(p.size)
	if probed {
		e.probing.cluster.loss.add(-p.size, 0)
	}
	if w := &e.queue.window; w.lost > 0 {
		w.lost, w.lostBytes, w.bytes = w.lost-1, max(w.lostBytes-p.size, 0), w.bytes+p.size
	}
}

// randomLoss is the part of the loss that sending more does not increase.
func (e *Estimator) randomLoss() float64 {
	if e.bursts.pace > 0 {
		return min(e.loss.rate(), e.loss.verified)
	}
	return min(e.loss.rate(), max(e.loss.verified, harmlessLoss))
}

// received is the arrival rate of the last half second in bit/s.
func (e *Estimator) received() float64 { return float64(e.arrives.rate()) }

func (e *Estimator) publish() {
	e.rate = min(max(e.rate, Least), Most)
	e.estimate.Store(int64(e.rate))
}
