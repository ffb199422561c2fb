package bwe

import "time"

const (
	// inboundLoss in a standing queue means that the publisher overloads its uplink.
	inboundLoss = 0.15
	inboundCut  = 0.7
	// Beside a TCP upload, a limit hands bandwidth to TCP, and the browser does not regain it. So a limit
	// needs evenPackets whose spacing shows no other flow. severeLoss allows for twice the unevenness,
	// because jitter causes some too.
	maxUnevenness = 2
	evenPackets   = 5
	severeLoss    = 0.5
	// A limit lasts long enough to drain the queue. Limits are rare, so that random loss on a
	// link with much jitter cannot lower the bitrate step by step.
	inboundLimitTime = int64(1200 * time.Millisecond)
	inboundSpacing   = int64(10 * time.Second)

	// A queue is reported if it does not shrink for queuedTime, as the backlog of a stalled process
	// would. Below queuedRate, in bit/s, redundant audio could itself keep the queue full.
	queuedTime = int64(40 * time.Millisecond)
	queuedRate = 200_000

	// abs-send-time has 24 bits, 18 of them fractions of a second.
	sendTimeFraction = 18
)

// Inbound watches a publisher's uplink for a sudden overload. The publisher's own estimator reacts
// to growing delay, so once the queue is full it keeps it full for seconds. The zero value is
// ready. It allocates nothing, and is not safe for concurrent use.
type Inbound struct {
	queue    queueMonitor
	queued   bool
	begun    bool
	sequence uint16
	sendTime uint32
	ticks    int64 // sendTime without wrap-around

	overloaded   bool
	overloadedAt int64

	limit     int
	limitedAt int64
}

// Arrived takes a packet with its transport-wide sequence number and its abs-send-time.
func (in *Inbound) Arrived(sequence uint16, sendTime uint32, size int, now int64) {
	if !in.begun {
		in.begun, in.sequence, in.sendTime, in.ticks = true, sequence-1, sendTime, 1<<sendTimeFraction
	}
	step := int(int16(sequence - in.sequence))
	if step <= 0 {
		return
	}
	in.ticks += int64(int32((sendTime-in.sendTime)<<8) >> 8)
	in.sequence, in.sendTime = sequence, sendTime
	sent := int64(float64(in.ticks) * float64(time.Second) / (1 << sendTimeFraction))
	in.queue.add(delivery{sent, now}, size, losses{packets: step - 1})
	w := &in.queue.window
	if sending := w.last.sent - w.first.sent; sending >= queuedTime && w.span() >= sending && w.rate() >= queuedRate {
		in.queued = true
	}
}

// TakeQueued reports whether packets have waited in a standing queue since the last call, on a link
// with room for redundant audio.
func (in *Inbound) TakeQueued() (queued bool) {
	queued, in.queued = in.queued, false
	return queued
}

// Limit is the bitrate that the publisher should not exceed now, or 0 for no limit.
func (in *Inbound) Limit(now int64) int {
	if w, ok := in.queue.take(queueWindow); ok {
		in.judge(&w, now)
	}
	if now-in.limitedAt > inboundLimitTime {
		in.limit = 0
	}
	return in.limit
}

// TakeOverloaded reports whether Limit has found the start of an overload, or has set a limit, since
// the last call.
func (in *Inbound) TakeOverloaded() (overloaded bool) {
	overloaded, in.overloaded = in.overloaded, false
	return overloaded
}

func (in *Inbound) judge(w *window, now int64) {
	loss := float64(w.lost) / float64(w.lost+w.packets)
	if loss <= inboundLoss {
		return
	}
	due := func(last int64) bool { return last == 0 || now-last > inboundSpacing }
	tolerated := float64(maxUnevenness)
	if loss > severeLoss {
		tolerated *= 2
	}
	limits := w.packets >= evenPackets && w.unevenness() < tolerated && due(in.limitedAt)
	if limits {
		in.limit, in.limitedAt = max(int(inboundCut*w.rate()), Least), now
	}
	if limits || due(in.overloadedAt) {
		in.overloaded, in.overloadedAt = true, now
	}
}
