package agent

import "encoding/binary"

const (
	// noiseStep is the mean step between samples above which PCM may be shifted. Random bytes have 21845.
	noiseStep = 8000
	// minEvidence is the fewest bytes from which isShifted decides.
	minEvidence = 128
)

// isShifted reports whether PCM is loud noise, but much smoother without its first byte.
func isShifted(pcm []byte) bool {
	if len(pcm) < minEvidence {
		return false
	}
	var lowBits byte // audio that was widened from 8 bits has none, and is always smoother when shifted
	for i := 0; i < len(pcm); i += 2 {
		lowBits |= pcm[i]
	}
	step := meanStep(pcm)
	return lowBits != 0 && step > noiseStep && step > 3*meanStep(pcm[1:])
}

func meanStep(pcm []byte) int {
	sum, steps := 0, len(pcm)/2-1
	for i := range steps {
		step := int(sampleAt(pcm, i+1)) - int(sampleAt(pcm, i))
		sum += max(step, -step)
	}
	return sum / steps
}

func sampleAt(pcm []byte, i int) int16 { return int16(binary.LittleEndian.Uint16(pcm[2*i:])) }
