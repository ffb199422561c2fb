package sound

import "math"

const (
	wing   = 16  // input samples on each side that an output sample is made of
	phases = 256 // places between two input samples that the filter is computed for
)

// Resampler changes the rate of interleaved samples, by a windowed sinc filter.
type Resampler struct {
	count  int     // channels
	step   float64 // input samples for each output sample
	at     float64 // place of the next output sample in held
	filter [phases + 1][2 * wing]float32
	held   []int16
	out    []int16
}

// NewResampler changes one rate into another.
func NewResampler(from, to, count int) *Resampler {
	r := &Resampler{count: count, step: float64(from) / float64(to), at: wing, held: make([]int16, wing*count)}
	cutoff := min(1, float64(to)/float64(from)) * 0.95
	for p := range r.filter {
		sum := 0.0
		var taps [2 * wing]float64
		for i := range taps {
			x := float64(i-wing+1) - float64(p)/phases
			window := 0.5 + 0.5*math.Cos(math.Pi*x/wing)
			if math.Abs(x) >= wing {
				window = 0
			}
			taps[i] = window * sinc(cutoff*x)
			sum += taps[i]
		}
		for i, v := range taps {
			r.filter[p][i] = float32(v / sum)
		}
	}
	return r
}

func sinc(x float64) float64 {
	if x == 0 {
		return 1
	}
	return math.Sin(math.Pi*x) / (math.Pi * x)
}

// Write takes samples and returns those that are complete, valid until the next call.
func (r *Resampler) Write(pcm []int16) []int16 {
	r.held = append(r.held, pcm...)
	r.out = r.out[:0]
	frames := len(r.held) / r.count
	for ; int(r.at)+wing < frames; r.at += r.step {
		at, part := math.Modf(r.at)
		taps := &r.filter[int(part*phases+0.5)]
		from := int(at) - wing + 1
		for c := range r.count {
			sum := float32(0)
			for i, tap := range taps {
				sum += tap * float32(r.held[(from+i)*r.count+c])
			}
			r.out = append(r.out, int16(max(math.MinInt16, min(math.MaxInt16, math.RoundToEven(float64(sum))))))
		}
	}
	if done := int(r.at) - wing; done > 0 {
		r.held = append(r.held[:0], r.held[done*r.count:]...)
		r.at -= float64(done)
	}
	return r.out
}
