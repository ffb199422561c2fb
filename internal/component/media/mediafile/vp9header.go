package mediafile

import (
	"github.com/bluenviron/mediacommon/v2/pkg/bits"
)

// vp9Size is the size of a frame in pixels.
type vp9Size struct{ width, height int }

// vp9Header is what vp9Layers needs of an uncompressed header. Section numbers are those of the VP9 bitstream specification.
type vp9Header struct {
	size    vp9Size // zero: the frame only shows an earlier one, or cannot be read
	key     bool
	shown   bool
	showBit int // the position of show_frame
	length  int // in bits
	refresh int // a bit for each reference that the frame replaces
}

// vp9Reader reads zeros beyond the end of a frame.
type vp9Reader struct {
	data  []byte
	at    int
	short bool
}

func (r *vp9Reader) read(n int) int {
	v, err := bits.ReadBits(r.data, &r.at, n)
	r.short = r.short || err != nil
	return int(v)
}

func (r *vp9Reader) flag() bool { return r.read(1) == 1 }

// optional skips fields of a length, each of which follows a flag that says whether it is there.
func (r *vp9Reader) optional(count, length int) {
	for range count {
		if r.flag() && length > 0 {
			r.read(length)
		}
	}
}

// readVP9Header follows §6.2. The library reads only the beginning of a keyframe's.
func readVP9Header(frame []byte, references *[8]vp9Size) (h vp9Header) {
	const marker = 2
	r := &vp9Reader{data: frame}
	if r.read(2) != marker {
		return h
	}
	profile := r.read(1) | r.read(1)<<1
	if profile == 3 {
		r.read(1)
	}
	if showsExisting := r.flag(); showsExisting {
		return h
	}

	h.key = !r.flag()
	h.showBit = r.at
	h.shown = r.flag()
	resilient := r.flag()
	intraOnly := !h.key && !h.shown && r.flag()
	if !h.key && !resilient {
		r.read(2) // reset_frame_context
	}

	if h.key || intraOnly {
		h.refresh, h.size = r.intraFrame(h.key, profile)
	} else {
		h.refresh, h.size = r.interFrame(references)
	}

	if !resilient {
		r.read(2) // refresh_frame_context, frame_parallel_decoding_mode
	}
	r.read(2) // frame_context_idx
	r.skipFilterAndQuantizer()
	r.skipSegmentation()
	r.skipTiles(h.size.width)
	r.read(16) // header_size_in_bytes

	if h.length = r.at; r.short || h.size.width == 0 {
		return vp9Header{}
	}
	return h
}

func (r *vp9Reader) size() vp9Size { return vp9Size{r.read(16) + 1, r.read(16) + 1} }

func (r *vp9Reader) intraFrame(key bool, profile int) (refresh int, size vp9Size) {
	r.read(24) // the sync code
	if key || profile > 0 {
		r.skipColors(profile)
	}

	if refresh = 0xff; !key {
		refresh = r.read(8)
	}
	size = r.size()
	r.optional(1, 32) // render_size
	return refresh, size
}

func (r *vp9Reader) skipColors(profile int) {
	const rgb = 7
	if profile >= 2 {
		r.read(1) // the depth
	}

	switch space, subsamples := r.read(3), profile%2 == 1; {
	case space != rgb && subsamples:
		r.read(4)
	case space != rgb, subsamples:
		r.read(1)
	}
}

func (r *vp9Reader) interFrame(references *[8]vp9Size) (refresh int, size vp9Size) {
	refresh = r.read(8)
	used, found := [3]int{r.read(4) >> 1, r.read(4) >> 1, r.read(4) >> 1}, false
	for _, slot := range used {
		if found = r.flag(); found {
			size = references[slot]
			break
		}
	}
	if !found {
		size = r.size()
	}

	r.optional(1, 32) // render_size
	r.read(1)         // allow_high_precision_mv
	if switchable := r.flag(); !switchable {
		r.read(2)
	}
	return refresh, size
}

func (r *vp9Reader) skipFilterAndQuantizer() {
	r.read(9) // the filter's level and sharpness
	if hasDeltas := r.flag(); hasDeltas && r.flag() {
		r.optional(6, 7)
	}

	r.read(8) // base_q_idx
	r.optional(3, 5)
}

func (r *vp9Reader) skipSegmentation() {
	if enabled := r.flag(); !enabled {
		return
	}

	if updatesMap := r.flag(); updatesMap {
		r.optional(7, 8)
		if temporal := r.flag(); temporal {
			r.optional(3, 8)
		}
	}

	if updatesData := r.flag(); updatesData {
		r.read(1)
		for range 8 {
			for _, length := range []int{9, 7, 2, 0} {
				r.optional(1, length)
			}
		}
	}
}

func (r *vp9Reader) skipTiles(width int) {
	blocks, columns := (width+63)/64, 0 // the second is a logarithm
	for 64<<columns < blocks {
		columns++
	}
	for blocks>>(columns+1) >= 4 && r.flag() {
		columns++
	}

	r.optional(1, 1) // the rows
}
