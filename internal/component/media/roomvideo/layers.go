package roomvideo

import (
	"slices"

	"github.com/fjord-media/fjord/sfu"
)

// Arguments of Input.Prefer.
const (
	bestLayer   = ""
	lowestLayer = "l"
)

// layers estimates the frame sizes of a track's simulcast layers. Most clients declare none, and
// browsers send smaller frames than they declare when CPU or bandwidth is short. So the sizes come
// from the keyframes that are read, and declared ones give only the first guess of their ratios.
type layers struct {
	list    []layer // from the lowest to the best; empty without simulcast
	current string  // the layer of the last keyframe
	frame   size    // of that keyframe; zero before the first
}

type layer struct {
	rid    string
	height float64
}

// layersOf assumes that each layer has twice the height of the one below, unless all are declared.
func layersOf(t *sfu.Track) (l layers) {
	if !t.Simulcast() {
		return l
	}
	var declared []layer
	for rank, rid := range []string{"l", "m", "h"} {
		for _, v := range t.Variants() {
			if v.RID() == rid {
				l.list, declared = append(l.list, layer{rid, float64(int(1) << rank)}), append(declared, layer{rid, float64(v.Height())})
			}
		}
	}
	if !slices.ContainsFunc(declared, func(d layer) bool { return d.height <= 0 }) {
		l.list = declared
	}
	return l
}

// observe takes the size of a keyframe. After a switch it corrects that layer alone, so a wrong guess
// is made once. A change within a layer means that the publisher has scaled all of them.
func (l *layers) observe(rid string, frame size) {
	i := slices.IndexFunc(l.list, func(o layer) bool { return o.rid == rid })
	if i < 0 || frame.height <= 0 {
		return
	}
	if l.current == rid || l.current == "" {
		factor := float64(frame.height) / l.list[i].height
		for j := range l.list {
			l.list[j].height *= factor
		}
	}
	l.list[i].height, l.current, l.frame = float64(frame.height), rid, frame
}

// filling is the smallest layer that need not be enlarged for a box. disabled are those that the
// publisher has turned off.
func (l *layers) filling(box size, disabled []string) string {
	if l.current == "" {
		return bestLayer
	}
	const rounding = 2 // pixels
	needed := float64(l.frame.fit(box).height - rounding)
	for _, o := range l.list {
		if o.height >= needed && !l.isBest(o.rid) && !slices.Contains(disabled, o.rid) {
			return o.rid
		}
	}
	return bestLayer
}

func (l *layers) isBest(rid string) bool { return len(l.list) == 0 || l.list[len(l.list)-1].rid == rid }
