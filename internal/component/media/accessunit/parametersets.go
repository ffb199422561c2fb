package accessunit

import (
	"bytes"
	"maps"
	"slices"

	"github.com/bluenviron/mediacommon/v2/pkg/bits"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// maxParameterSet bounds a stored set, in bytes. One with all scaling lists has about 1 KiB.
const maxParameterSet = 4096

// parameterSets keeps the latest H264 SPS and PPS of each ID, because the slices of one stream
// may refer to several.
type parameterSets struct {
	sps, pps map[uint32][]byte
	changed  bool // subscribers lack a PPS
}

// add copies an SPS or a PPS, and ignores other NAL units.
func (s *parameterSets) add(nal []byte) {
	if len(nal) == 0 {
		return
	}
	if s.sps == nil {
		s.sps, s.pps = map[uint32][]byte{}, map[uint32][]byte{}
	}
	nal = nal[:min(len(nal), maxParameterSet)] // the rest can only be padding
	switch h264.NALUType(nal[0] & 0x1f) {
	case h264.NALUTypeSPS:
		store(s.sps, setID(nal, 4, 31), nal)
	case h264.NALUTypePPS:
		s.changed = store(s.pps, setID(nal, 1, 255), nal) || s.changed
	}
}

func store(sets map[uint32][]byte, id uint32, nal []byte) (changed bool) {
	if changed = !bytes.Equal(sets[id], nal); changed {
		sets[id] = bytes.Clone(nal)
	}
	return changed
}

// setID reads the ID at a byte offset. It is 0 for a damaged set.
func setID(nal []byte, offset int, most uint32) uint32 {
	if len(nal) <= offset {
		return 0
	}
	at := 8 * offset
	if id, err := bits.ReadGolombUnsigned(nal, &at); err == nil && id <= most {
		return id
	}
	return 0
}

// due returns the sets to send before a frame. Only a keyframe gets an SPS, because the media
// plane recognizes keyframes by it.
func (s *parameterSets) due(key bool) (sets [][]byte) {
	add := func(byID map[uint32][]byte) {
		for _, id := range slices.Sorted(maps.Keys(byID)) {
			sets = append(sets, byID[id])
		}
	}
	if key && len(s.pps) > 0 {
		add(s.sps)
	}
	if key || s.changed {
		add(s.pps)
	}
	s.changed = false
	return sets
}
