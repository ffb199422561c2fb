package roomvideo

import "testing"

// TestLayout: however many pictures there are, each has a place of its own inside the canvas,
// and a shared screen the largest.
func TestLayout(t *testing.T) {
	for _, canvas := range []size{fullSize(), {640, 360}, {426, 240}, {720, 1280}} {
		checkLayouts(t, canvas)
	}
}

func TestPortraitGridStacksItsTiles(t *testing.T) {
	for count := 2; count <= 3; count++ {
		for _, tile := range layout(size{720, 1280}, count, -1) {
			if tile.width < 700 {
				t.Errorf("one of %d tiles is at %+v", count, tile)
			}
		}
	}
}

func checkLayouts(t *testing.T, canvas size) {
	for count := 1; count <= maxTiles; count++ {
		for screen := -1; screen < count; screen++ {
			tiles := layout(canvas, count, screen)
			if len(tiles) != count {
				t.Fatalf("%d pictures got %d places", count, len(tiles))
			}
			for i, a := range tiles {
				if a.x < 0 || a.y < 0 || a.width < 16 || a.height < 16 || a.x+a.width > canvas.width || a.y+a.height > canvas.height || (a.x|a.y|a.width|a.height)&1 != 0 {
					t.Errorf("%d pictures, screen %d: %d is at %+v", count, screen, i, a)
				}
				if screen >= 0 && i != screen && a.width*a.height >= tiles[screen].width*tiles[screen].height {
					t.Errorf("%d pictures: the screen %+v is not larger than %+v", count, tiles[screen], a)
				}
				for _, b := range tiles[:i] {
					if a.x < b.x+b.width && b.x < a.x+a.width && a.y < b.y+b.height && b.y < a.y+a.height {
						t.Errorf("%d pictures, screen %d: %+v and %+v overlap", count, screen, a, b)
					}
				}
			}
		}
	}
}
