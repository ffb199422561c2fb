package roomvideo

import (
	"slices"
	"strings"
	"time"
)

const (
	// sparseLevel is the level of pace from which visible tiles may show only keyframes.
	sparseLevel = 2
	// sparsePeriod is the time between two keyframe requests of such a tile. It is long, because all
	// subscribers of the track receive those keyframes.
	sparsePeriod = 3 * time.Second
	// cheapPixels is the lowest simulcast layer of a 1080p camera.
	cheapPixels = 480 * 270
)

// hiddenBox is the output size for a hidden simulcast video, whose lowest layer is not worth enlarging.
// Other videos keep their size, because they may have no keyframe soon after they become visible.
func hiddenBox() size { return size{320, 180} }

// role is what decides how much of a video an overloaded composer decodes.
type role struct {
	hidden   bool
	featured bool // the speaker or the screen
	costly   bool // to decode
}

// sparse reports whether only keyframes are decoded at a level of pace. A lower frame rate alone
// does not relieve a decoder, because each frame depends on the one before.
func (r role) sparse(level int) bool {
	switch {
	case level == lowestLevel:
		return r.costly || !r.featured
	case level >= sparseLevel:
		return r.costly && !r.featured
	}
	return level > 0 && r.costly && r.hidden
}

// limitDecoding chooses the layer and the frames that each tile of the current scene decodes, and
// requests the keyframes that tiles need.
func (d *director) limitDecoding(current scene, now int64) {
	level := d.composer.level()
	for t, s := range d.sources {
		if s.stopped || !slices.Contains(current.tiles, s.tile) {
			continue
		}
		hidden := !slices.Contains(current.visible, s.tile)
		if hidden && t.Simulcast() {
			s.tile.resize(hiddenBox())
		}
		status := s.tile.status()
		switch {
		case !t.Simulcast():
		case s == d.passing || t == d.successor:
			s.prefer(bestLayer, now)
		case hidden || level > 0:
			s.prefer(lowestLayer, now)
		default:
			s.prefer(s.layers.filling(status.box, t.Disabled()), now)
		}
		// The size of a VP9 keyframe is that of its lowest spatial layer, but all are decoded.
		costly := status.source.width*status.source.height > cheapPixels || strings.EqualFold(t.Config().Codec, "VP9") && !t.Simulcast()
		sparse := status.hasFrame && role{hidden: hidden, featured: continues(t, d.spotlight.track), costly: costly}.sparse(level)
		s.tile.setSparse(sparse)
		switch {
		case !status.needsKeyFrame:
		case sparse:
			s.requestKeyFrame(now, sparsePeriod)
		default:
			s.requestKeyFrame(now, keyFramePeriod)
		}
	}
}
