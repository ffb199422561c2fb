package sound

import "testing"

func TestLevel(t *testing.T) {
	for want, pcm := range map[uint8][]int16{127: {0, 0}, 0: {-32768, -32768}, 20: {3277, -3277}, 90: {1, -1}} {
		if got := Level(pcm); got != want {
			t.Errorf("%v: %d, want %d", pcm, got, want)
		}
	}
}
