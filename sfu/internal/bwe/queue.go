package bwe

import "time"

const (
	// standingDelay is the queueing delay above which a packet counts as having waited at a
	// bottleneck. Wi-Fi jitter and the serialization of one frame stay below it.
	standingDelay = int64(50 * time.Millisecond)

	// The one-way delay of an empty path is the minimum of the last half minute, which follows
	// clock drift and route changes.
	basePeriod  = int64(5 * time.Second)
	basePeriods = 6

	// maxReordering bounds the jitter that is assumed on links on which packets overtake each other.
	maxReordering = int64(300 * time.Millisecond)
)

// queueMonitor measures the queue at the bottleneck.
type queueMonitor struct {
	minima   [basePeriods]int64 // of the one-way delay, newest first
	periodAt int64              // 0 before the first packet

	// A queue keeps the order, so delay by which packets overtake each other is jitter.
	reordering [2]int64 // the largest, in this base period and in the last
	newest     delivery // in the order of sending

	since  int64 // send time of the first packet of the standing queue; 0: there is none
	window window
}

// window is a run of consecutive packets that all waited in the queue.
type window struct {
	first, last       delivery
	packets, bytes    int // that arrived after the first
	lost, lostBytes   int
	least, finalDelay int64 // queueing delays

	squaredGaps float64 // the sum over the packets of (time since the previous arrival)² / size
}

type delivery struct{ sent, arrived int64 }

// add takes a packet that arrived, with the packets that were lost just before it. It reports
// whether the packet waited in a standing queue.
func (q *queueMonitor) add(d delivery, size int, before losses) (standing bool) {
	delay := q.delay(d)
	q.compare(q.newest, d)
	if q.newest = d; delay < standingDelay+q.jitter() {
		q.clear()
		return false
	}
	if q.since == 0 {
		q.since = d.sent
	}
	w := &q.window
	if w.first == (delivery{}) {
		*w = window{first: d, last: d, least: delay, finalDelay: delay}
		return true
	}
	gap := float64(max(d.arrived-w.last.arrived, 0))
	w.squaredGaps += gap * gap / float64(size)
	w.last = delivery{d.sent, max(w.last.arrived, d.arrived)}
	w.packets, w.bytes = w.packets+1, w.bytes+size
	w.lost, w.lostBytes = w.lost+before.packets, w.lostBytes+before.bytes
	w.least, w.finalDelay = min(w.least, delay), delay
	return true
}

// compare notes whether the second of two packets has overtaken the first.
func (q *queueMonitor) compare(first, second delivery) {
	if first.sent != 0 && second.arrived < first.arrived {
		q.reordering[0] = max(q.reordering[0], (first.arrived-first.sent)-(second.arrived-second.sent))
	}
}

// jitter is how much of a packet's delay may come from reordering. Twice the observed value covers
// the first moments, before the extremes have occurred.
func (q *queueMonitor) jitter() int64 {
	return min(2*max(q.reordering[0], q.reordering[1]), maxReordering)
}

func (q *queueMonitor) clear() { q.since, q.window = 0, window{} }

func (q *queueMonitor) delay(d delivery) int64 {
	oneWay := d.arrived - d.sent // includes the offset between the two clocks
	switch {
	case q.periodAt == 0:
		for i := range q.minima {
			q.minima[i] = oneWay
		}
		q.periodAt = d.sent
	case d.sent-q.periodAt > basePeriod:
		copy(q.minima[1:], q.minima[:])
		q.minima[0], q.periodAt = oneWay, d.sent
		q.reordering = [2]int64{0, q.reordering[0]}
	}
	q.minima[0] = min(q.minima[0], oneWay)
	base := oneWay
	for _, m := range q.minima {
		base = min(base, m)
	}
	return oneWay - base
}

// take returns the window once its arrivals span a duration, and starts the next one.
func (q *queueMonitor) take(span int64) (w window, ok bool) {
	w = q.window
	if w.packets < 2 || w.span() < span {
		return w, false
	}
	q.window = window{first: w.last, last: w.last, least: w.finalDelay, finalDelay: w.finalDelay}
	return w, true
}

func (w *window) span() int64 { return w.last.arrived - w.first.arrived }

// rate is the arrival rate in bit/s.
func (w *window) rate() float64 { return bitrate(w.bytes, w.span()) }

// loss is the share of the bytes that were lost.
func (w *window) loss() float64 { return float64(w.lostBytes) / float64(w.lostBytes+w.bytes) }

// unevenness is 1 if each packet followed the previous one after a time in proportion to its size, as
// from a bottleneck that serves no other flow. A changing capacity raises it little, and the packets
// of another flow in between raise it to 3 or more.
func (w *window) unevenness() float64 {
	span := float64(w.span())
	return w.squaredGaps * float64(w.bytes) / (span * span)
}

// growing reports whether the packets were sent at least a fifth faster than they arrived.
func (w *window) growing() bool { return 6*(w.last.sent-w.first.sent) < 5*w.span() }

func bitrate(bytes int, span int64) float64 {
	return float64(bytes) * 8 * float64(time.Second) / float64(span)
}
