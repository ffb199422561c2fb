package roomvideo

import (
	"bytes"
	stdimage "image"
	"image/jpeg"
	"time"
)

// Stills asks for the composed video as JPEG images.
type Stills struct {
	Interval      time.Duration // 0: none
	Width, Height int           // 0: by the video's size or aspect ratio
	// Emit receives an image with its time on the room's clock.
	Emit func(jpeg []byte, at int64)

	due int64
}

func (s *Stills) offer(m *image, at int64) {
	if s.Interval == 0 || at < s.due {
		return
	}
	if s.due += int64(s.Interval); s.due <= at {
		s.due = at + int64(s.Interval)
	}
	to := size{s.Width &^ 1, s.Height &^ 1}
	switch {
	case to == size{}:
		to = m.size
	case to.width == 0:
		to.width = max(2, to.height*m.width/m.height&^1)
	case to.height == 0:
		to.height = max(2, to.width*m.height/m.width&^1)
	}
	var scaled canvas
	scaled.draw(to, []*image{m}, -1)
	planes := scaled.planes()
	for i, plane := range planes { // video has a limited range, and JPEG the full one
		for j, v := range plane {
			full := (int(v) - 16) * 255 / 219
			if i > 0 {
				full = (int(v)-128)*255/224 + 128
			}
			plane[j] = byte(min(max(full, 0), 255))
		}
	}
	var b bytes.Buffer
	_ = jpeg.Encode(&b, &stdimage.YCbCr{ // it fails only for a side of 65536 pixels
		Y: planes[0], Cb: planes[1], Cr: planes[2], YStride: to.width, CStride: to.width / 2,
		SubsampleRatio: stdimage.YCbCrSubsampleRatio420, Rect: stdimage.Rect(0, 0, to.width, to.height),
	}, nil)
	s.Emit(b.Bytes(), at)
}
