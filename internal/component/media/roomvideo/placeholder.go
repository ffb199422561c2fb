package roomvideo

import "math"

// The luma of a placeholder's background, and of its figure.
const (
	backgroundLuma = 52
	figureLuma     = 112
)

// newPlaceholder makes a tile that shows a head and shoulders from its first resize on.
func newPlaceholder() *tile {
	t := newTile(nil, size{})
	t.paint, t.stop = paintPlaceholder, func() {}
	return t
}

func paintPlaceholder(box size) *image {
	m := newImage(size{16, 9}.fit(box))
	luma, unit := m.planes()[0], float64(m.height)
	for i := len(luma); i < len(m.pixels); i++ {
		m.pixels[i] = 128
	}
	for i := range luma {
		// In pixels from the centre. Each shape is its distance to the edge, which smooths that edge.
		x, y := float64(i%m.width)-float64(m.width-1)/2, float64(i/m.width)-(unit-1)/2
		disc := func(centre, radius float64) float64 {
			return radius*unit - math.Sqrt(x*x+(y-centre*unit)*(y-centre*unit))
		}
		inside := 0.0
		if math.Abs(x) < unit/4 {
			inside = max(disc(-0.12, 0.12), min(disc(0.26, 0.22), 0.24*unit-y)) + 0.5
		}
		luma[i] = byte(backgroundLuma + (figureLuma-backgroundLuma)*min(max(inside, 0), 1))
	}
	return m
}
