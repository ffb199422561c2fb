package bwe

import (
	"math"
	"time"
)

const (
	// A packet is at the head of a burst with less than headDepth bytes ahead of it, and in the
	// tail with more than tailDepth.
	headDepth = 1500
	tailDepth = 4000

	burstMemory = 2 * time.Second
	// The tail must lose more than the head by this many standard deviations.
	burstSignificance = 3.5
	burstLosses       = 5
	// pacingHold is how long pacing lasts after the last tail drops. Pacing hides its own cause,
	// so only stopping shows whether the link has changed.
	pacingHold = int64(time.Minute)

	// Pacing rates, as multiples of the average bitrate.
	firstPace  = 2.5
	lowestPace = 1.25
	paceStep   = 0.75
)

// burstDetector finds links with a buffer too small for a video frame. They lose the last
// packets of large frames, while random loss hits all packets alike.
type burstDetector struct {
	depth      float64 // bytes in a queue that drains at the lowest pacing rate
	lastSent   int64
	sent       throughput // by send time
	head, tail ratio

	pace       float64 // 0: no pacing
	startedAt  int64
	detectedAt int64
}

// add takes every reported packet, in the order of sending.
func (b *burstDetector) add(sent int64, size int, lost bool) {
	b.sent.add(sent, size)
	average := float64(b.sent.rate())
	drained := lowestPace * average / 8 * float64(max(sent-b.lastSent, 0)) / float64(time.Second)
	b.depth, b.lastSent = max(b.depth-drained, 0), sent
	count := 0
	if lost {
		count = 1
	}
	switch {
	case average == 0:
		return
	case sent < b.detectedAt: // sent at the previous pacing rate
	case b.depth < headDepth:
		b.head.add(count, 1)
	case b.depth > tailDepth:
		b.tail.add(count, 1)
	}
	b.depth += float64(size)
}

// judge starts pacing, slows it down or ends it.
func (b *burstDetector) judge(now, elapsed int64) {
	switch {
	case b.dropsTails():
		b.slowDown(now)
	case now-b.detectedAt > pacingHold:
		b.pace = 0
	}
	b.head.decay(elapsed, burstMemory)
	b.tail.decay(elapsed, burstMemory)
}

func (b *burstDetector) slowDown(now int64) {
	if b.pace == 0 {
		b.pace, b.startedAt = firstPace, now
	} else {
		b.pace = max(b.pace*paceStep, lowestPace)
	}
	b.detectedAt, b.head, b.tail = now, ratio{}, ratio{}
}

// suspicious is enough evidence to try pacing before a cut.
func (b *burstDetector) suspicious() bool {
	return b.tail.lost >= burstLosses && b.tail.value() > 4*b.head.value()
}

// dropsTails is a two-proportion z-test.
func (b *burstDetector) dropsTails() bool {
	head, tail := b.head, b.tail
	if !b.suspicious() || head.all < lossPackets {
		return false
	}
	p := (head.lost + tail.lost) / (head.all + tail.all)
	return tail.value()-head.value() > burstSignificance*math.Sqrt(p*(1-p)*(1/head.all+1/tail.all))
}
