package bwe

import (
	"math"
	"time"
)

const (
	// Cuts, as shares of the measured capacity. The rest drains the queue.
	overloadCut = 0.85
	gentleCut   = 0.92
	deepestCut  = 0.5 // at a queue of one second

	queueWindow = int64(150 * time.Millisecond)
	// overloadLoss in a standing queue proves an overload in one window. Jitter can make one
	// window look as if the queue grows, so that needs two.
	overloadLoss = 0.25
	// A queue that does not grow causes a gentle cut after this long.
	standingTime = int64(400 * time.Millisecond)
	// After a cut, our own queue shrinks by drainStep within drainTime.
	drainStep = int64(25 * time.Millisecond)
	drainTime = int64(700 * time.Millisecond)
	// TCP takes up to refillTime to fill the room that a cut has left.
	refillTime = int64(4 * time.Second)

	// Beside another flow the estimate moves as CUBIC does in its Reno-friendly region
	// (RFC 9438 §4.3), a little less steeply because video cannot follow every step.
	competingWindow   = int64(400 * time.Millisecond)
	competingDecrease = 0.85
	competingIncrease = 0.5 * 1500 * 8 // bits per RTT, each RTT
	competingEnd      = int64(3 * time.Second)
	// The other flow may have ended, and the queue be our own. Another cut tests that after
	// competingTime, or when the queue has grown by competingGrowth.
	competingTime   = int64(10 * time.Second)
	competingGrowth = int64(200 * time.Millisecond)

	// heavyLoss without a queue causes a cut at once, without a loss test. That needs enough
	// packets to be sure, and no reordering, because late packets count as lost at first.
	heavyLoss     = 0.45
	heavyPackets  = 30
	maxRandomLoss = 0.6

	// While the estimate is enough, it grows by growth per second, up to ahead times the
	// arrival rate. That leaves room for the bitrate to vary.
	growth     = 0.08
	ahead      = 1.5
	settleTime = int64(1500 * time.Millisecond)
	// A limit ends when probes find twice the capacity of the last cut, and at least wideRate:
	// enough for the bursts of a screen share.
	wideRate = 3_000_000
	// A limit that no probe can test expires. Its lifetime doubles whenever congestion returns within
	// longestLifetime, because each attempt overloads a link that is still narrow.
	firstLifetime   = int64(2 * time.Second)
	longestLifetime = int64(30 * time.Second)
)

// controller is the estimate and the state of the rules that move it.
type controller struct {
	rate        float64 // bit/s
	wanted      float64 // see Probe
	limited     bool
	congestedAt int64
	capacity    float64 // the arrival rate at the last cut
	before      float64 // the estimate to return to if the queue is another flow's

	suspect    float64 // the rate of the previous window, if that was overloaded
	lowest     int64   // queueing delay since the last cut
	lowestAt   int64
	standingAt int64
	competing  bool

	lossAtCut float64 // of the last cut for heavy loss

	lifetime  int64 // of the last limit that has expired
	expiredAt int64
}

// cut lowers the estimate to a share of the measured capacity.
func (e *Estimator) cut(share, capacity float64, now int64) {
	if rate := share * capacity; !e.limited || rate < e.rate {
		e.rate = rate
	}
	e.capacity = capacity
	e.probing.congested(now, e.congestedAt)
	e.loss.explained(now)
	e.limited, e.congestedAt, e.lowest, e.lossAtCut = true, now, math.MaxInt64, 0
}

func (e *Estimator) followQueue(now int64) {
	if e.queue.since == 0 {
		e.suspect = 0
		e.competing = e.competing && now-e.standingAt < competingEnd
		return
	}
	e.standingAt = now
	span := queueWindow
	if e.competing {
		span = competingWindow
	}
	w, ok := e.queue.take(span)
	if !ok {
		return
	}
	random := e.randomLoss()
	capacity, excess := w.rate()/(1-random), w.loss()-random
	if e.afterCut(w.first.sent) && w.loss() < 2*overloadLoss {
		excess = 0 // the cut has not ended this loss, so followLoss must find its cause
	}
	suspect := e.suspect
	if e.suspect = 0; w.growing() || excess > overloadLoss/2 {
		e.suspect = capacity
	}
	switch {
	case excess > overloadLoss:
		e.cut(drainShare(w.finalDelay), capacity, now)
	case e.suspect > 0 && suspect > 0:
		e.cut(drainShare(w.finalDelay), (capacity+suspect)/2, now)
	case e.competing:
		e.compete(&w, random, now)
	case e.congestedAt > e.queue.since:
		e.awaitDrain(&w, random, now)
	case w.last.sent-e.queue.since <= standingTime:
	case e.limited && now-e.congestedAt < refillTime && e.sharesLink(random):
		e.startCompeting(&w, now) // the queue is back although we send less
	default:
		e.cutGently(&w, random, now)
	}
}

// afterCut reports whether a packet with this send time shows the effect of the last cut.
func (e *Estimator) afterCut(sent int64) bool {
	return e.limited && sent > e.congestedAt && (sent-e.congestedAt < refillTime || e.congestedAt > e.queue.since)
}

// cutGently handles a queue that does not grow. It may be jitter or a longer route, so the cut is
// too small to pause a video.
func (e *Estimator) cutGently(w *window, random float64, now int64) {
	e.cut(gentleCut, max(w.rate(), e.received())/(1-random), now)
}

// drainShare is the share of the capacity to use while a queue of this delay drains.
func drainShare(delay int64) float64 {
	return min(max(1-float64(delay)/float64(2*time.Second), deepestCut), overloadCut)
}

// awaitDrain finds out whose queue it is. If the cut does not shorten it, another flow took the
// room, and further cuts would only give that flow more.
func (e *Estimator) awaitDrain(w *window, random float64, now int64) {
	switch {
	case w.first.sent < e.congestedAt:
	case w.least < e.lowest-drainStep:
		e.lowest, e.lowestAt = w.least, now
	case now-e.lowestAt <= drainTime:
	case e.sharesLink(random):
		e.startCompeting(w, now)
	}
}

// sharesLink reports whether a bottleneck with a standing queue serves another flow too: alone,
// we would still receive its whole capacity.
func (e *Estimator) sharesLink(random float64) bool {
	return e.received()/(1-random) < 0.9*e.capacity
}

func (e *Estimator) startCompeting(w *window, now int64) {
	e.competing, e.lowest, e.lowestAt = true, w.least, now
	e.rate = max(e.rate, min(e.before, 2*e.rate))
}

// compete is the multiplicative decrease beside another flow, at most once per RTT.
func (e *Estimator) compete(w *window, random float64, now int64) {
	switch {
	case w.least > e.lowest+competingGrowth || now-e.lowestAt > competingTime:
		e.competing, e.before = false, e.rate
		e.cutGently(w, random, now)
	case float64(w.lost) > 2*e.loss.verified*float64(w.lost+w.packets) && w.first.sent > e.congestedAt:
		e.rate, e.congestedAt = competingDecrease*e.rate, now
	}
}

// followLoss handles persistent loss without a standing queue.
func (e *Estimator) followLoss(now int64) {
	if e.probing.tested > 0 {
		return
	}
	loss, ok := e.loss.persistent(now)
	switch {
	case !ok || e.received() == 0:
	case e.bursts.pace == 0 && e.bursts.suspicious():
		e.bursts.slowDown(now)
	case e.lossAtCut > 0 && now-e.congestedAt < competingEnd && loss > 0.7*e.lossAtCut:
		e.loss.verified, e.lossAtCut = min(loss, maxRandomLoss), 0 // the cut did not lower the loss
	case loss > heavyLoss && e.loss.fast.lost > heavyPackets && e.loss.fast.value() > heavyLoss && e.queue.jitter() < standingDelay:
		e.cut(overloadCut, e.received(), now)
		e.lossAtCut = loss
	default:
		e.startLossTest(min(loss, maxRandomLoss), now)
	}
}

func (e *Estimator) grow(now, elapsed int64) {
	seconds := min(float64(elapsed)/float64(time.Second), 1)
	delivered := e.received() / (1 - e.randomLoss())
	if e.competing {
		rtt := max(float64(now-e.newestSent)/float64(time.Second), 0.1)
		if grown := e.rate + competingIncrease/(rtt*rtt)*seconds; grown <= max(1.2*e.wanted, 1.2*delivered) {
			e.rate = grown
		}
		return
	}
	if e.queue.since != 0 || now-e.congestedAt < settleTime {
		return
	}
	if now-e.congestedAt > refillTime {
		e.before = competingDecrease * delivered
	}
	e.rate = max(e.rate, probeMargin*delivered)
	if e.wanted > 0 {
		return
	}
	if grown := e.rate * (1 + growth*seconds); grown <= max(ahead*delivered, delivered+probeStep) {
		e.rate = grown
	}
}

// expire ends what only feedback would end otherwise. There is none while all video is paused,
// unless the client also reports on audio.
func (e *Estimator) expire(now int64) {
	if now-e.feedbackAt > settleTime {
		e.queue.clear()
		e.competing = false
	}
}

// expireLimit ends a limit that no probe can test.
func (e *Estimator) expireLimit(now int64) {
	lifetime := firstLifetime
	if e.lifetime != 0 && e.congestedAt-e.expiredAt < longestLifetime {
		lifetime = min(2*e.lifetime, longestLifetime)
	}
	if e.limited && !e.competing && now-e.congestedAt >= lifetime {
		e.limited, e.lifetime, e.expiredAt = false, lifetime, now
	}
}

// wide is the estimate at which the path is no longer limited.
func (e *Estimator) wide() float64 { return max(2*e.capacity, wideRate) }
