package ingest

import (
	"bytes"
	"image"
	"slices"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
)

// Codec is a video codec.
type Codec struct {
	name            string // for users
	decoder, fourCC string // for ffmpeg
	prefix          string // of each part in a byte stream
}

const startCode = "\x00\x00\x00\x01"

// Only H264 can be passed through.
var (
	H264  = Codec{"H.264", "h264", "H264", startCode}
	H265  = Codec{"H.265", "hevc", "HEVC", startCode}
	MJPEG = Codec{"MJPEG", "mjpeg", "MJPG", ""}
	MPEG4 = Codec{"MPEG-4", "mpeg4", "FMP4", ""}
)

// frameSize is that of the newest SPS among parameter sets. It is zero without one.
func (c Codec) frameSize(sets [][]byte) image.Point {
	for _, set := range slices.Backward(sets) {
		var avc h264.SPS
		var hevc h265.SPS
		switch {
		case c == H264 && h264.NALUType(set[0]&0x1f) == h264.NALUTypeSPS && avc.Unmarshal(set) == nil:
			return image.Pt(avc.Width(), avc.Height())
		case c == H265 && h265.NALUType(set[0]>>1&0x3f) == h265.NALUType_SPS_NUT && hevc.Unmarshal(set) == nil:
			return image.Pt(hevc.Width(), hevc.Height())
		}
	}
	return image.Point{}
}

// Frame is a video frame in any codec.
type Frame struct {
	Parts     [][]byte // NAL units, or the whole frame
	sets      [][]byte // those parts that configure the decoder
	timestamp uint32
	Empty     bool // it has no image data
	key       bool // a browser can start with it
	entry     bool // ffmpeg can start with it
	bSlices   bool
}

// WholeFrame is a frame without NAL units. entry says whether a decoder can start with it.
func WholeFrame(data []byte, timestamp uint32, entry bool) Frame {
	return Frame{Parts: [][]byte{data}, timestamp: timestamp, entry: entry}
}

// NALFrame is an access unit of H.264 or H.265. It has no empty NAL unit.
func NALFrame(unit [][]byte, timestamp uint32, h265 bool) Frame {
	f := Frame{Parts: unit, timestamp: timestamp, Empty: true}
	syntax, whole := accessunit.Assembler{H265: h265}, false
	for _, nal := range unit {
		if slice, first := syntax.Slice(nal); slice && f.Empty {
			f.Empty, whole = false, first
		}
		if h265 {
			f.readH265(nal)
		} else {
			f.readH264(nal)
		}
	}
	f.key, f.entry = f.key && whole, f.entry && whole
	return f
}

func (f *Frame) readH265(nal []byte) {
	switch kind := nal[0] >> 1 & 0x3f; {
	case kind >= 16 && kind <= 21: // IRAP
		f.entry = true
	case kind >= 32 && kind <= 34: // VPS, SPS, PPS
		f.sets = append(f.sets, nal)
	}
}

// maxSets and maxSetBytes bound the parameter sets that are kept for a new decoder.
const (
	maxSets     = 64
	maxSetBytes = 4096
)

// remember adds parameter sets to a list in which a later set overrides an earlier one.
func remember(list, sets [][]byte) [][]byte {
	for _, set := range sets {
		if len(set) > maxSetBytes {
			continue
		}
		list = slices.DeleteFunc(list, func(known []byte) bool { return bytes.Equal(known, set) })
		if len(list) == maxSets {
			// The oldest of the same type, so that changing PPSs never displace the only SPS.
			at := max(0, slices.IndexFunc(list, func(known []byte) bool { return known[0] == set[0] }))
			list = slices.Delete(list, at, at+1)
		}
		list = append(list, bytes.Clone(set))
	}
	return list
}
