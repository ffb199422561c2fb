package sound

import "math"

// Level is the audio level of samples in -dBov, as in RFC 6464: 0 is the loudest, 127 is silence.
func Level(pcm []int16) uint8 {
	var sum float64
	for _, sample := range pcm {
		sum += float64(sample) * float64(sample)
	}
	if sum == 0 {
		return 127
	}
	return uint8(min(math.Round(-10*math.Log10(sum/float64(len(pcm))/(1<<30))), 127))
}
