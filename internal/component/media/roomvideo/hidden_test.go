package roomvideo

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

func TestFramesFromBeforeTheStartAreNotDrawn(t *testing.T) {
	small := size{16, 16}
	tile := newTile(func(component.Frame) size { return small }, small)
	for second := range int64(3) {
		at := (second + 1) * int64(time.Second)
		tile.push(component.Frame{At: at, Key: second == 0, Hidden: second < 2})
		m := tile.buffer(small)
		m.at = at
		tile.deliver(t.Context(), m)
		tile.seek(at)
		if drawn, _ := tile.frame(t.Context()); (drawn != nil) != (second == 2) {
			t.Errorf("frame %d is drawn: %t", second, drawn != nil)
		}
	}
}
