package diskspace

import (
	"math"
	"testing"
)

func TestSpare(t *testing.T) {
	for _, c := range []struct {
		space Space
		level Level
		want  uint64
	}{
		{Space{Free: 300 << 20, Size: 1 << 30}, Low, 172 << 20},
		{Space{Free: 300 << 20, Size: 1 << 30}, Critical, 268 << 20},
		{Space{Free: 300 << 20, Size: 1 << 30, minFree: 500 << 20}, Low, 0},
		{Space{minFree: 500 << 20}, Low, math.MaxUint64},
	} {
		if got := c.space.Spare(c.level); got != c.want {
			t.Errorf("%+v at level %d: %d, want %d", c.space, c.level, got, c.want)
		}
	}
}
