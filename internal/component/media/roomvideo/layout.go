package roomvideo

import (
	"math"
	"slices"
)

const (
	maxTiles = 16
	gap      = 5 // pixels around each tile
)

// size is in pixels.
type size struct{ width, height int }

// place is a rectangle of the canvas. All numbers are even: chroma has half the resolution.
type place struct {
	x, y int
	size
}

// fit is the largest even size with the aspect ratio of s inside box. An unknown size is 16:9.
func (s size) fit(box size) size {
	if s.width <= 0 || s.height <= 0 {
		s = size{16, 9}
	}
	scale := min(float64(box.width)/float64(s.width), float64(box.height)/float64(s.height))
	even := func(n int) int { return max(2, int(math.Round(float64(n)*scale/2))*2) }
	return size{even(s.width), even(s.height)}
}

// layout places count tiles: in a grid, or the one with the index screen below and the others in
// a row above. screen is -1 if there is none.
func layout(canvas size, count, screen int) []place {
	switch {
	case count == 0:
		return nil
	case count == 1:
		return []place{{size: canvas}}
	case screen < 0:
		return grid(count, canvas.width, canvas.height)
	}
	above := canvas.height / 5 &^ 1
	return slices.Insert(row(count-1, canvas.width, above), screen, place{0, above, size{canvas.width, canvas.height - above}})
}

// grid has as many rows as columns, or one less. On a portrait canvas its cells are about square.
// The last row is centred.
func grid(count, width, height int) []place {
	columns := int(math.Ceil(math.Sqrt(float64(count))))
	if height > width {
		columns = max(1, int(math.Round(math.Sqrt(float64(count*width)/float64(height)))))
	}
	rows := (count + columns - 1) / columns
	w, h := width/columns, height/rows
	places := make([]place, 0, count)
	for i := range count {
		inRow := min(columns, count-i/columns*columns)
		places = append(places, inner((width-inRow*w)/2+i%columns*w, i/columns*h, w, h))
	}
	return places
}

func row(count, width, height int) []place {
	w := min(width/count, height*16/9)
	places := make([]place, 0, count)
	for i := range count {
		places = append(places, inner((width-count*w)/2+i*w, 0, w, height))
	}
	return places
}

// inner leaves a gap around a tile.
func inner(x, y, width, height int) place {
	return place{(x + gap + 1) &^ 1, (y + gap + 1) &^ 1, size{(width - 2*gap - 2) &^ 1, (height - 2*gap - 2) &^ 1}}
}
