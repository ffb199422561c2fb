package vad

import (
	"math/rand/v2"
	"testing"
)

// At every kind of start, the detector must decide as it does after a long silence: neither later
// for speech, nor sooner for noise.
func TestStartIsLikeSilence(t *testing.T) {
	const frame = 960
	feed := func(d *Detector, level uint8, end uint32) {
		for i := range uint32(window) {
			d.Packet(level, uint16(i), end-(window-i)*frame)
		}
	}
	for name, start := range map[string]func(*Detector) (next uint32){
		"new track":      func(*Detector) uint32 { return 5000 },
		"another stream": func(d *Detector) uint32 { feed(d, 10, 1e6); d.Reset(); return 5000 },
		"wrap":           func(d *Detector) uint32 { feed(d, 10, 0); return 0 },
		"gap of DTX":     func(d *Detector) uint32 { feed(d, 10, 1e6); return 2e6 },
	} {
		for seed := range uint64(200) {
			var got, want Detector
			next, random := start(&got), rand.New(rand.NewPCG(seed, 0))
			feed(&want, 127, 1e6)
			for i := range uint32(2 * window) {
				level := uint8(60)
				if random.Uint64N(200) <= seed { // from rare clicks to continuous speech
					level = 10
				}
				got.Packet(level, uint16(window+i), next+i*frame)
				want.Packet(level, uint16(window+i), 1e6+i*frame)
				if got.Speech() != want.Speech() {
					t.Fatalf("%s, seed %d: speech is %t at packet %d", name, seed, got.Speech(), i)
				}
			}
		}
	}
}
