package roomvideo

import (
	"bytes"
	"image/jpeg"
	"testing"
	"time"
)

func TestStills(t *testing.T) {
	var black canvas
	black.draw(size{320, 180}, nil, -1)
	for given, want := range map[size]size{{}: {320, 180}, {160, 0}: {160, 90}, {0, 90}: {160, 90}, {101, 100}: {100, 100}} {
		var images [][]byte
		s := Stills{Interval: time.Second, Width: given.width, Height: given.height, Emit: func(data []byte, _ int64) { images = append(images, data) }}
		for at := time.Duration(0); at < 2500*time.Millisecond; at += 40 * time.Millisecond {
			s.offer(black.image, int64(time.Hour+at))
		}
		m, err := jpeg.Decode(bytes.NewReader(images[0]))
		if err != nil {
			t.Fatal(err)
		}
		if red, _, _, _ := m.At(5, 5).RGBA(); len(images) != 3 || (size{m.Bounds().Dx(), m.Bounds().Dy()}) != want || red > 0x200 {
			t.Errorf("%v: %d images of %v, whose black is %d", given, len(images), m.Bounds(), red)
		}
	}
}
