package sound

import (
	"iter"
	"math"
	"slices"
	"testing"
)

// packets cuts data into packets, each behind its length in two bytes.
func packets(data []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for n := 0; len(data) >= 2 && n < 16; n++ {
			size := min(int(data[0]&7)<<8|int(data[1]), len(data)-2)
			if !yield(data[2 : 2+size]) {
				return
			}
			data = data[2+size:]
		}
	}
}

func appendPacket(data, packet []byte) []byte {
	return append(append(data, byte(len(packet)>>8), byte(len(packet))), packet...)
}

// TestEncoderRefusesAbsurdFormats: the numbers come from a camera's SDP, and size buffers.
func TestEncoderRefusesAbsurdFormats(t *testing.T) {
	for _, c := range [][2]int{{11025, 2_000_000_000}, {11025, 3}, {8000, 0}, {11025, -1}, {2_000_000_000, 1}, {1, 1}, {0, 1}} {
		if _, err := NewEncoder(c[0], c[1]); err == nil {
			t.Errorf("takes %d Hz with %d channels", c[0], c[1])
		}
	}
}

func FuzzOpus(f *testing.F) {
	for _, rate := range []int{8000, 48000} {
		e, err := NewEncoder(rate, 1)
		if err != nil {
			f.Fatal(err)
		}
		var seed []byte
		if err := e.Encode(tone(700, rate, 1, rate/25), 0, func(p []byte, _ uint32) error { seed = appendPacket(seed, p); return nil }); err != nil {
			f.Fatal(err)
		}
		f.Add(seed)
	}
	f.Add([]byte("\x00\x06\x0c\x83\x12\x55\xa0\x01\x00\x06\x7b\x02\x12\x55\xa0\x01\x00\x00")) // SILK, hybrid, a loss
	f.Fuzz(func(t *testing.T, data []byte) {
		d, err := NewDecoder()
		if err != nil {
			t.Fatal(err)
		}
		for packet := range packets(data) {
			pcm, _ := d.decode(packet) // without the recover of Decode
			if slices.ContainsFunc(pcm, func(v float32) bool { return math.IsNaN(float64(v)) || math.IsInf(float64(v), 0) }) {
				t.Fatal("a sample is not finite, which would spoil the mix")
			}
		}
	})
}

// FuzzG711 decodes and encodes as for a camera or a phone, at any rate and with any timestamps.
func FuzzG711(f *testing.F) {
	f.Add(8000, 1, false, uint32(160), appendPacket(nil, ToG711(tone(700, 8000, 1, 200), false)))
	f.Add(11025, 2, true, uint32(1<<31), appendPacket(appendPacket(nil, make([]byte, 501)), make([]byte, 7)))
	f.Add(11025, 2_000_000_000, false, uint32(0), []byte{})
	f.Fuzz(func(t *testing.T, rate, count int, mulaw bool, step uint32, data []byte) {
		e, err := NewEncoder(rate, count)
		if err != nil {
			return
		}
		timestamp := step
		for payload := range packets(data) {
			pcm := FromG711(payload, mulaw)
			if err := e.Encode(pcm, timestamp, func([]byte, uint32) error { return nil }); err != nil || len(pcm) != len(payload) || len(e.pcm) >= e.frame {
				t.Fatalf("%d samples of %d bytes, %d held: %v", len(pcm), len(payload), len(e.pcm), err)
			}
			timestamp += step
		}
	})
}
