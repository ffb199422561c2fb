package roomvideo

import "slices"

// image is a frame in the three planes of YUV 4:2:0, with an even size.
type image struct {
	size
	at     int64
	pixels []byte
}

func newImage(s size) *image { return &image{size: s, pixels: make([]byte, s.width*s.height*3/2)} }

func (m *image) planes() [3][]byte {
	luma := m.width * m.height
	return [3][]byte{m.pixels[:luma], m.pixels[luma : luma*5/4], m.pixels[luma*5/4:]}
}

// canvas is the image that tiles are drawn on. It draws only what has changed.
type canvas struct {
	*image
	places []place
	drawn  []drawnFrame
}

// drawnFrame identifies a frame. The address is not enough, because buffers are reused.
type drawnFrame struct {
	image *image
	at    int64
}

// draw lays out the frames on a canvas of size s, and reports whether that has changed it.
func (c *canvas) draw(s size, frames []*image, screen int) (changed bool) {
	places := layout(s, len(frames), screen)
	for i, p := range places {
		fitted := frames[i].size
		if spareX, spareY := p.width-fitted.width, p.height-fitted.height; min(spareX, spareY) != 0 {
			fitted = fitted.fit(p.size)
		}
		places[i] = place{p.x + (p.width-fitted.width)/4*2, p.y + (p.height-fitted.height)/4*2, fitted}
	}
	if changed = c.image == nil || c.size != s; changed {
		c.image = newImage(s)
	}
	if changed = changed || !slices.Equal(places, c.places); changed {
		c.clear()
		c.places, c.drawn = places, make([]drawnFrame, len(frames))
	}
	for i, f := range frames {
		if id := (drawnFrame{f, f.at}); c.drawn[i] != id {
			c.paste(f, places[i])
			c.drawn[i], changed = id, true
		}
	}
	return changed
}

func (c *canvas) clear() {
	luma := c.width * c.height
	for i := range c.pixels[:luma] {
		c.pixels[i] = 16
	}
	for i := luma; i < len(c.pixels); i++ {
		c.pixels[i] = 128
	}
}

// paste copies a frame to its place. A decoder can change its output size only at a keyframe, so
// after a change of layout the frame is scaled here, to the nearest pixel.
func (c *canvas) paste(f *image, p place) {
	for i, to := range c.planes() {
		shift := min(i, 1)
		from, fromWidth, fromHeight := f.planes()[i], f.width>>shift, f.height>>shift
		width, height := p.width>>shift, p.height>>shift
		step := fromWidth << 16 / width
		for y := range height {
			source := from[y*fromHeight/height*fromWidth:][:fromWidth]
			target := to[(p.y>>shift+y)*(c.width>>shift)+p.x>>shift:][:width]
			if width == fromWidth {
				copy(target, source)
				continue
			}
			for x := range target {
				target[x] = source[x*step>>16]
			}
		}
	}
}
