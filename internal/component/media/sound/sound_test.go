package sound

import (
	"math"
	"testing"
)

// tone is a sine of so many Hz.
func tone(hertz float64, rate, count, frames int) []int16 {
	pcm := make([]int16, 0, frames*count)
	for i := range frames {
		for range count {
			pcm = append(pcm, int16(20000*math.Sin(2*math.Pi*hertz*float64(i)/float64(rate))))
		}
	}
	return pcm
}

// purity is how much of a sound is a tone, from 0 to 1.
func purity(pcm []float64, hertz float64, rate int) float64 {
	var sin, cos, all float64
	for i, v := range pcm {
		x := 2 * math.Pi * hertz * float64(i) / float64(rate)
		sin, cos, all = sin+v*math.Sin(x), cos+v*math.Cos(x), all+v*v
	}
	return 2 * (sin*sin + cos*cos) / float64(len(pcm)) / all
}

func left[T int16 | float32](pcm []T, count int) []float64 {
	var out []float64
	for i := 0; i < len(pcm); i += count {
		out = append(out, float64(pcm[i]))
	}
	return out
}

func TestResampler(t *testing.T) {
	for _, from := range []int{44100, 22050, 11025, 32000, 96000} {
		for _, hertz := range []float64{440, 3000} {
			r := NewResampler(from, Rate, 2)
			var out []int16
			in := tone(hertz, from, 2, from)
			for ; len(in) > 0; in = in[min(2*999, len(in)):] {
				out = append(out, r.Write(in[:min(2*999, len(in))])...)
			}
			if n := len(out) / 2; n < Rate-200 || n > Rate+1 {
				t.Errorf("%d Hz: a second became %d samples", from, n)
			}
			if p := purity(left(out, 2)[500:], hertz, Rate); p < 0.9999 {
				t.Errorf("%v Hz from %d Hz: only %v of it is the tone", hertz, from, p)
			}
		}
	}
}

// TestOpus: sound of any rate comes back as the tone that it was, at the right time.
func TestOpus(t *testing.T) {
	for _, c := range []struct{ rate, count int }{{8000, 1}, {16000, 2}, {44100, 2}, {48000, 1}} {
		e, err := NewEncoder(c.rate, c.count)
		if err != nil {
			t.Fatal(err)
		}
		d, err := NewDecoder()
		if err != nil {
			t.Fatal(err)
		}
		var out []float64
		first, last := uint32(0), uint32(0)
		in, piece := tone(700, c.rate, c.count, c.rate), c.rate/40*c.count
		for i := 0; i+piece <= len(in); i += piece {
			at := uint32(5*c.rate + i/c.count)
			if err := e.Encode(in[i:i+piece], at, func(packet []byte, timestamp uint32) error {
				if first == 0 {
					first = timestamp
				} else if timestamp != last+960 {
					t.Errorf("timestamp %d after %d", timestamp, last)
				}
				last = timestamp
				pcm, err := d.Decode(packet)
				out = append(out, left(pcm, 2)...)
				return err
			}); err != nil {
				t.Fatal(err)
			}
		}
		if first != 5*Rate || len(out) < Rate*9/10 {
			t.Errorf("%d Hz: begins at %d, %d samples", c.rate, first, len(out))
		}
		if p := purity(out[Rate/2:], 700, Rate); p < 0.98 {
			t.Errorf("%d Hz: only %v of it is the tone", c.rate, p)
		}
	}
	if _, err := NewEncoder(100, 1); err == nil {
		t.Error("takes sound of 100 Hz")
	}
}

// TestMixer: loud sources are turned down together, and what comes too late is left out.
func TestMixer(t *testing.T) {
	m := NewMixer(1000)
	loud := make([]float32, 960*channels)
	for i := range loud {
		loud[i] = 0.8
	}
	m.Add(1000, loud)
	m.Add(1960, loud)
	m.Add(500, loud)  // 500 of 960 frames are late
	m.Add(9000, loud) // after a pause
	pcm := make([]byte, 960*channels*2)
	sample := func(frame int) int { return int(int16(pcm[frame*4]) | int16(pcm[frame*4+1])<<8) }
	m.Read(pcm)
	if one, other := sample(700), sample(100); one < 16000 || one > 17000 || other < 32000 {
		t.Errorf("alone %d, together %d", one, other)
	}
	m.Read(pcm)
	if v := sample(959); v < 16000 {
		t.Errorf("a gap: %d", v)
	}
	m.Skip(10 * Rate)
	m.Read(pcm)
	if v := sample(0); v != 0 {
		t.Errorf("after a pause: %d", v)
	}
}

// TestStreamEncoder: a minute's tone keeps its length.
func TestStreamEncoder(t *testing.T) {
	e, err := NewStreamEncoder()
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for range 100 {
		if err := e.Encode(make([]byte, 960*channels*2), func(unit []byte, frames int) error {
			if len(unit) == 0 {
				t.Error("an empty unit")
			}
			total += frames
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	if total < 94*960 || total > 100*960 {
		t.Errorf("%d frames of %d", total, 100*960)
	}
	if e.Delay() < 0 || e.Delay() > 4096 || e.Codec() == nil {
		t.Errorf("delay %d", e.Delay())
	}
}
