package agent

import "github.com/fjord-media/fjord/internal/component/media/sound"

// opusRates has, for each sample rate of agents, the one at which the codec runs.
var opusRates = map[int]int{8000: 8000, 16000: 16000, 22050: 24000, 24000: 24000, 32000: 48000, 44100: 48000, 48000: 48000}

// ValidRate reports whether agents can send and receive PCM at a sample rate.
func ValidRate(rate int) bool { return opusRates[rate] != 0 }

// Rates describes ValidRate in errors.
const Rates = "8000, 16000, 22050, 24000, 32000, 44100 or 48000"

// resamplerLag is more output samples than a sound.Resampler holds back at these rates.
const resamplerLag = 32

// converter changes the sample rate of frames, and keeps the duration of each.
type converter struct {
	from, to  int
	resampler *sound.Resampler // nil: the rates are equal
	remainder int              // of the division by from
	in        []int16
	out       []float32
	returned  int // samples at the start of out
}

func newConverter(from, to int) *converter {
	if from == to {
		return &converter{}
	}
	return &converter{from: from, to: to, resampler: sound.NewResampler(from, to, 1), out: make([]float32, resamplerLag)}
}

// convert returns samples that are valid until the next call.
func (c *converter) convert(pcm []float32) []float32 {
	if c.resampler == nil {
		return pcm
	}
	c.in, c.out = c.in[:0], append(c.out[:0], c.out[c.returned:]...)
	for _, v := range pcm {
		c.in = append(c.in, toInt16(v))
	}
	for _, v := range c.resampler.Write(c.in) {
		c.out = append(c.out, float32(v)/32768)
	}
	total := len(pcm)*c.to + c.remainder
	c.returned, c.remainder = total/c.from, total%c.from
	return c.out[:c.returned]
}

func toInt16(v float32) int16 { return int16(max(-1, min(1, v)) * 32767) }
