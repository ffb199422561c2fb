package mediafile

import (
	"encoding/binary"
	"slices"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// vp9Layers makes a superframe with spatial layers one frame for every decoder. WebRTC marks each layer as
// shown and expects only the last on the screen, but ffmpeg outputs them all, the smallest first.
type vp9Layers struct {
	references [8]vp9Size
	top        vp9Size // of the last superframe; zero: unknown
}

// showTop hides the lower layers of a superframe. It changes no pixel: whether a frame was shown
// matters only to the next one, and only if that has the same size (§7.2, LastShowFrame).
func (l *vp9Layers) showTop(superframe []byte) []byte {
	frames := splitSuperframe(superframe)
	headers := make([]vp9Header, len(frames))
	for i, frame := range frames {
		headers[i] = readVP9Header(frame, &l.references)
		for slot := range l.references {
			if headers[i].refresh>>slot&1 == 1 {
				l.references[slot] = headers[i].size
			}
		}
	}
	l.top = headers[len(headers)-1].size

	hasLayers := false
	for i, next := range headers[1:] {
		if h := headers[i]; h.shown && next.size != (vp9Size{}) && next.size != h.size {
			frames[i], hasLayers = h.hidden(frames[i]), true
		}
	}
	if !hasLayers {
		return superframe
	}

	var data []byte
	var starts []int
	for _, frame := range frames {
		starts, data = append(starts, len(data)), append(data, frame...)
	}
	return component.AppendSuperframeIndex(data, starts)
}

// hidden returns a frame with show_frame cleared. Unless it is a keyframe, it then needs the bit intra_only.
func (h vp9Header) hidden(frame []byte) []byte {
	var w mp4.BitWriter
	for at := range h.length {
		bit := int(frame[at/8] >> (7 - at%8) & 1)
		if at == h.showBit {
			bit = 0
		}

		w.Bits(bit, 1)
		if at == h.showBit+1 && !h.key {
			w.Bits(0, 1)
		}
	}
	return append(w.Data, frame[(h.length+7)/8:]...)
}

// splitSuperframe returns the frames of a superframe (annex B), or all its data if it has no valid index.
func splitSuperframe(superframe []byte) (frames [][]byte) {
	marker := superframe[len(superframe)-1]
	width, count := int(marker>>3&3)+1, int(marker&7)+1
	indexAt := len(superframe) - 2 - width*count
	if marker>>5 != 0b110 || indexAt < 0 || superframe[indexAt] != marker {
		return [][]byte{superframe}
	}

	rest := superframe[:indexAt]
	for field := range slices.Chunk(superframe[indexAt+1:len(superframe)-1], width) {
		var word [8]byte
		copy(word[:], field)
		size := binary.LittleEndian.Uint64(word[:])
		if size > uint64(len(rest)) {
			return [][]byte{superframe}
		}
		frames, rest = append(frames, rest[:size]), rest[size:]
	}
	return frames
}
