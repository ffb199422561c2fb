package svc

import (
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// Rates are the bitrates of a stream's layers in bit/s, by spatial and temporal layer. A layer's
// rate does not include the layers below it.
type Rates [Layers][Layers]int

// UpTo is the bitrate of a selection.
func (r *Rates) UpTo(l Layer) (rate int) {
	for s := range l.Spatial + 1 {
		for t := range l.Temporal + 1 {
			rate += r[s][t]
		}
	}
	return rate
}

// Top is the highest spatial and the highest temporal layer that the stream has.
func (r *Rates) Top() (top Layer) {
	for s := range uint8(Layers) {
		for t := range uint8(Layers) {
			if r[s][t] > 0 {
				top = Layer{max(top.Spatial, s), max(top.Temporal, t)}
			}
		}
	}
	return top
}

// Meter measures Rates. The zero value is ready.
type Meter struct {
	// Slow averages over about five periods, for a stream that comes in bursts.
	Slow bool

	bytes [Layers][Layers]int
	rates Rates
}

// Add counts a packet.
func (m *Meter) Add(f rtp.Frame, size int) {
	l := Of(f)
	m.bytes[l.Spatial][l.Temporal] += size
}

// Discard forgets the packets since the last Measure.
func (m *Meter) Discard() { m.bytes = [Layers][Layers]int{} }

// Measure ends a period of elapsed nanoseconds. The rates are smoothed, so that one keyframe
// does not make a layer look too expensive. Unless Slow is set, a layer without packets has
// the rate 0.
func (m *Meter) Measure(elapsed int64) Rates {
	for s := range Layers {
		for t := range Layers {
			rate := int(int64(m.bytes[s][t]) * 8 * int64(time.Second) / elapsed)
			switch before := m.rates[s][t]; {
			case m.Slow && before > 0:
				rate = (4*before + rate) / 5
			case before == 0 || rate == 0:
			case rate > before:
				rate = (before + rate) / 2
			default:
				rate = (2*before + rate) / 3
			}
			m.rates[s][t] = rate
		}
	}
	m.Discard()
	return m.rates
}
