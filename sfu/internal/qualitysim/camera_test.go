package qualitysim

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
)

const (
	frameTime   = 50 // ms
	maxPayload  = 1150
	keyFrameMul = 5 // the size of a keyframe, in mean frames
	// A payload has a VP8 descriptor, the first byte of the frame, and then a label.
	labelAt = 7
)

var rids = []string{"l", "m", "h"}

// Bitrates of the layers, as Chromium has them for the benchmark's camera.
var layerRates = [3]struct{ least, target, most float64 }{{30e3, 150e3, 150e3}, {150e3, 375e3, 500e3}, {350e3, 1200e3, 1500e3}}

// label tells the subscriber's model what a decoder would find in a packet.
type label struct {
	Layer       uint8
	Part, Parts uint16
	Number      uint16    // in its layer
	Needs       [3]uint16 // the numbers of its references; 0: none
	Captured    uint32
}

// camera encodes VP8 in three simulcast layers, each with three temporal layers.
type camera struct {
	random   *rand.Rand
	layers   [3]encoder
	running  int  // how many layers
	keyFrame bool // libvpx makes one in all layers at once
}

type encoder struct {
	number, sinceKey uint16
	tl0              uint8
	newest           [3]uint16 // by temporal layer
	excess           float64   // bytes above the bitrate
}

// paddedRate is what the publisher fills up to with padding: enough to start the top layer.
const paddedRate = 150e3 + 375e3 + 1.2*350e3

// allocate gives each layer its target before the next one starts, and the top one the rest.
func (c *camera) allocate(rate float64) (rates []float64) {
	for i, l := range layerRates {
		least := l.least
		if i >= c.running {
			least *= 1.2
		}
		if i > 0 && rate < least {
			break
		}
		rates, rate = append(rates, max(min(rate, l.target), l.least)), rate-min(rate, l.target)
	}
	top := len(rates) - 1
	rates[top] = min(rates[top]+rate, layerRates[top].most)
	c.keyFrame, c.running = c.keyFrame || len(rates) > c.running, len(rates)
	return rates
}

// capture returns the payloads of one frame, by layer.
func (c *camera) capture(rate float64, now millis) (payloads [][][]byte) {
	noise := math.Exp(0.15 * c.random.NormFloat64())
	for i, rate := range c.allocate(rate) {
		payloads = append(payloads, c.layers[i].encode(label{Layer: uint8(i), Captured: uint32(now)}, rate/8000*frameTime, noise, c.keyFrame))
	}
	c.keyFrame = false
	return payloads
}

// encode makes up for a large frame within about half a second.
func (e *encoder) encode(l label, mean, noise float64, key bool) [][]byte {
	if e.number, e.sinceKey = e.number+1, e.sinceKey+1; key {
		e.sinceKey, e.newest = 0, [3]uint16{}
	}
	temporal, sync := [4]uint8{0, 2, 1, 2}[e.sinceKey%4], e.sinceKey%8 == 1 || e.sinceKey%8 == 2
	size := max(mean-e.excess/10, mean/3) * [3]float64{1.6, 0.8, 0.8}[temporal] * noise
	if key {
		size = keyFrameMul * mean * noise
	}
	e.excess += size - mean
	if copy(l.Needs[:], e.newest[:temporal+1]); sync {
		l.Needs = [3]uint16{e.newest[0]}
	}
	if e.newest[temporal] = e.number; temporal == 0 {
		e.tl0++
	}
	return e.packetize(l, size, temporal, sync, key)
}

func (e *encoder) packetize(l label, size float64, temporal uint8, sync, key bool) (payloads [][]byte) {
	l.Number, l.Parts = e.number, uint16(math.Ceil(size/maxPayload))
	for l.Part = range l.Parts {
		b := make([]byte, max(int(size)/int(l.Parts), 32))
		copy(b, []byte{0x80 | flag(l.Part == 0, 0x10), 0xe0, 0x80 | byte(e.number>>8), byte(e.number), e.tl0, temporal<<6 | flag(sync, 0x20), flag(!key, 1)})
		_, _ = binary.Encode(b[labelAt:], binary.BigEndian, l) // there is room
		payloads = append(payloads, b)
	}
	return payloads
}

func flag(set bool, bits byte) byte {
	if set {
		return bits
	}
	return 0
}
