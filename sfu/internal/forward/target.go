package forward

import "github.com/fjord-media/fjord/sfu/internal/svc"

// Target is the video quality that a subscriber asks for.
type Target struct {
	RID    string // "": the default
	Height int    // pixels at which the video is shown; 0: not known
}

// covers reports whether a layer is large enough. It may be stretched by a quarter.
func (t Target) covers(height int) bool { return 5*height >= 4*t.Height }

// variantFor is the smallest variant that covers the target's height, or the largest one. If the
// heights are not known it is the named variant, or none.
func (t *Track) variantFor(wanted Target) int {
	named, largest, covering := none, none, none
	height := func(i int) int { return int(t.variants[i].height.Load()) }
	for i, v := range t.variants {
		if v.rid == wanted.RID {
			named = i
		}
		if wanted.Height == 0 || height(i) == 0 {
			continue
		}
		if largest == none || height(i) > height(largest) {
			largest = i
		}
		if wanted.covers(height(i)) && (covering == none || height(i) < height(covering)) {
			covering = i
		}
	}
	switch {
	case covering != none:
		return covering
	case largest != none:
		return largest
	}
	return named
}

// targetSpatial is the highest spatial layer of a variant that the subscriber asks for. Each has
// half the height of the next, and "h", "m" and "l" count down from the top. d.mu is held.
func (d *downTrack) targetSpatial(v *Variant) uint8 {
	wanted, measured := d.choice.wanted, v.layers.Load()
	if measured == nil || d.track.Simulcast() {
		return svc.All().Spatial
	}
	top, below := int(measured.Top().Spatial), topRank-rankOf(wanted.RID)
	if height := int(v.height.Load()); height > 0 && wanted.Height > 0 {
		for below = 0; below < top && wanted.covers(height>>(below+1)); {
			below++
		}
	}
	if below == 0 || top == 0 {
		return svc.All().Spatial
	}
	return uint8(max(top-below, 0))
}
