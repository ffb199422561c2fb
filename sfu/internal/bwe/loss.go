package bwe

import (
	"math"
	"time"
)

const (
	// Time constants of the two averages: redundancy must start fast and stop slowly.
	fastLoss = 500 * time.Millisecond
	slowLoss = 4 * time.Second

	// Feedback reports an outage all at once, in one interval. Loss is persistent only if it is
	// high in two intervals in a row.
	lossInterval = int64(200 * time.Millisecond)
	lossPackets  = 15
	// harmlessLoss counts as random without a test.
	harmlessLoss = 0.08
)

// losses counts lost packets.
type losses struct{ packets, bytes int }

// ratio counts lost packets among all packets, or lost bytes among all bytes.
type ratio struct{ lost, all float64 }

func (r *ratio) add(lost, all int) { r.lost, r.all = max(r.lost+float64(lost), 0), r.all+float64(all) }

func (r *ratio) decay(elapsed int64, constant time.Duration) {
	keep := math.Exp(-float64(elapsed) / float64(constant))
	r.lost, r.all = r.lost*keep, r.all*keep
}

func (r ratio) value() float64 {
	if r.all < 1 {
		return 0
	}
	return min(r.lost/r.all, 1)
}

// lossMeter measures the loss that our own queue does not explain.
type lossMeter struct {
	fast, slow ratio // packets
	verified   float64
	clean      int // packets since the last loss

	interval, previous ratio // bytes; previous is empty unless its loss was high
	packets            int
	intervalAt         int64
}

// add takes a packet that arrived, with the packets that were lost just before it.
func (m *lossMeter) add(size int, before losses) {
	m.fast.add(before.packets, before.packets+1)
	m.slow.add(before.packets, before.packets+1)
	m.interval.add(before.bytes, before.bytes+size)
	m.packets += before.packets + 1
	if m.clean++; before.packets > 0 {
		m.clean = 0
	}
}

// forgetEnded halves the loss rate after a run without loss that it makes improbable (under 1 %).
// On a limited path, redundancy that is no longer needed costs video.
func (m *lossMeter) forgetEnded() {
	if float64(m.clean)*m.rate() > 5 {
		m.fast.lost, m.slow.lost, m.clean = m.fast.lost/2, m.slow.lost/2, 0
	}
}

// late takes back the loss of a packet that was only reordered.
func (m *lossMeter) late(size int) {
	m.fast.add(-1, 0)
	m.slow.add(-1, 0)
	m.interval.add(-size, 0)
}

func (m *lossMeter) decay(elapsed int64) {
	m.fast.decay(elapsed, fastLoss)
	m.slow.decay(elapsed, slowLoss)
}

// rate is the share of the packets that are lost.
func (m *lossMeter) rate() float64 {
	if m.fast.lost < 1.5 { // one packet in half a second is not a rate
		return m.slow.value()
	}
	return max(m.fast.value(), m.slow.value())
}

// persistent reports the share of lost bytes if it stays above what is known to be random.
func (m *lossMeter) persistent(now int64) (loss float64, ok bool) {
	if now-m.intervalAt < lossInterval || m.packets < lossPackets {
		return 0, false
	}
	m.verified = min(m.verified, 1.25*m.rate())
	current, previous := m.interval, m.previous
	m.restart(now)
	if current.value() <= harmlessLoss+1.5*m.verified {
		return 0, false
	}
	if previous.all == 0 {
		m.previous = current
		return 0, false
	}
	// The loss may have begun in the middle of the first interval.
	return max(current.value(), (current.lost+previous.lost)/(current.all+previous.all)), true
}

func (m *lossMeter) restart(now int64) {
	m.interval, m.previous, m.packets, m.intervalAt = ratio{}, ratio{}, 0, now
}

// explained forgets the loss that congestion has caused: the cut ends it, and redundancy would
// only add to the load.
func (m *lossMeter) explained(now int64) {
	m.fast.lost, m.slow.lost = min(m.fast.lost, m.verified*m.fast.all), min(m.slow.lost, m.verified*m.slow.all)
	m.restart(now)
}
