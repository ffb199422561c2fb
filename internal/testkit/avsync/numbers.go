package avsync

import (
	"math"
	"math/cmplx"
	"slices"
)

// BeepNumbers identifies beeps of 0.2 s by their pitch, 300 + 50n Hz. One that lasts too long is listed twice.
func (m Media) BeepNumbers() (numbers []int) {
	const window = AudioRate / 50 // resolves 50 Hz
	length := 0
	for samples := range slices.Chunk(m.Audio, window) {
		for n := range 70 {
			var sum complex128
			energy := 0.0
			for i, s := range samples {
				sum += cmplx.Rect(float64(s), 2*math.Pi*float64((6+n)*i)/window)
				energy += float64(s) * float64(s)
			}
			if level := cmplx.Abs(sum); level < 1000*window || level*level < 0.4*window*energy {
				continue
			}
			if length++; len(numbers) == 0 || numbers[len(numbers)-1] != n || length > 12 {
				numbers, length = append(numbers, n), 1
			}
		}
	}
	return numbers
}
