package qualitysim

import "math"

type usage int

const (
	normal usage = iota
	overuse
	underuse
)

// trend is the overuse detector of gcc: the slope of the one-way delay over the last 20 groups of
// packets, against an adaptive threshold. The window is shorter in time if there are more groups.
type trend struct {
	previous, current group
	groups            int
	delay, smoothed   float64
	window            [20]struct{ at, delay float64 }

	state            usage
	slope, threshold float64
	overusedFor      float64
	overusedGroups   int
}

// group is packets that were sent within 5 ms, or arrived in one burst.
type group struct{ first, last sentPacket }

func (g group) takes(p sentPacket) bool {
	gap := p.arrived - g.last.arrived
	return p.at-g.first.at <= 5 || gap <= 5 && gap < p.at-g.last.at && p.arrived-g.first.arrived < 100
}

func (t *trend) add(p sentPacket) {
	if t.current.first.received && t.current.takes(p) {
		t.current.last = p
		return
	}
	if from, to := t.previous.last, t.current.last; from.received {
		t.update(to.at-from.at, to.arrived-from.arrived, p.arrived)
	}
	t.previous, t.current = t.current, group{p, p}
}

func (t *trend) update(sendGap, arrivalGap, now float64) {
	t.delay += arrivalGap - sendGap
	t.smoothed += 0.1 * (t.delay - t.smoothed)
	point := &t.window[t.groups%len(t.window)]
	point.at, point.delay = now, t.smoothed
	if t.groups++; t.groups < len(t.window) {
		return
	}
	before := t.slope
	t.slope = t.regression()
	signal := 4 * float64(min(t.groups, 60)) * t.slope
	switch {
	case signal > t.threshold:
		t.overusedFor, t.overusedGroups = t.overusedFor+sendGap, t.overusedGroups+1
		if t.overusedFor > 10 && t.overusedGroups > 1 && t.slope >= before {
			t.state, t.overusedFor, t.overusedGroups = overuse, 0, 0
		}
	case signal < -t.threshold:
		t.state, t.overusedFor, t.overusedGroups = underuse, 0, 0
	default:
		t.state, t.overusedFor, t.overusedGroups = normal, 0, 0
	}
	t.adapt(math.Abs(signal)-t.threshold, min(arrivalGap, 100))
}

// adapt ignores spikes.
func (t *trend) adapt(excess, elapsed float64) {
	gain := 0.0087
	if excess < 0 {
		gain = 0.039
	}
	if excess <= 15 {
		t.threshold = min(max(t.threshold+gain*excess*elapsed, 6), 600)
	}
}

func (t *trend) regression() float64 {
	var meanAt, meanDelay, covariance, variance float64
	for _, p := range t.window {
		meanAt, meanDelay = meanAt+p.at/float64(len(t.window)), meanDelay+p.delay/float64(len(t.window))
	}
	for _, p := range t.window {
		covariance, variance = covariance+(p.at-meanAt)*(p.delay-meanDelay), variance+(p.at-meanAt)*(p.at-meanAt)
	}
	return covariance / max(variance, 1e-9)
}
