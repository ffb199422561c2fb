package accessunit

import (
	"github.com/bluenviron/mediacommon/v2/pkg/bits"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// IsAVCRecord reports whether a codec configuration is an avcC record (ISO 14496-15 §5.3.3).
func IsAVCRecord(config []byte) bool { return len(config) >= 6 && config[0] == 1 }

// AVCRecordSets returns the SPS and PPS of an avcC record, none of them empty.
func AVCRecordSets(config []byte) (nals [][]byte) {
	if !IsAVCRecord(config) {
		return nil
	}
	rest := config[5:]
	for _, mask := range []byte{0x1f, 0xff} {
		if len(rest) == 0 {
			break
		}
		count := rest[0] & mask
		for rest = rest[1:]; count > 0 && len(rest) >= 2; count-- {
			end := min(2+int(rest[0])<<8+int(rest[1]), len(rest))
			if end > 2 {
				nals = append(nals, rest[2:end])
			}
			rest = rest[end:]
		}
	}
	return nals
}

// Slice is the start of an H.264 slice header (H.264 §7.3.3).
type Slice struct {
	First         bool // it has the first macroblock of its frame
	Intra         bool
	Bidirectional bool
}

// ParseSlice reads a slice NAL unit. A damaged one gives the zero Slice.
func ParseSlice(nal []byte) Slice {
	const typeB, typeI, types = 1, 2, 5 // table 7-6, which lists each type twice

	// Valid values are too short to contain an emulation prevention byte. The padding keeps the bit
	// reader inside the buffer.
	var header [24]byte
	copy(header[:9], nal)
	at := 8
	macroblock, err := bits.ReadGolombUnsigned(header[:], &at)
	if err != nil {
		return Slice{}
	}
	kind, err := bits.ReadGolombUnsigned(header[:], &at)
	if err != nil || kind >= 2*types {
		return Slice{}
	}
	return Slice{First: macroblock == 0, Intra: kind%types == typeI, Bidirectional: kind%types == typeB}
}

// SPSFormat is what an H.264 SPS says about whether browsers can play its stream.
type SPSFormat struct {
	BitDepth   int
	WideChroma bool // 4:2:2 or 4:4:4
	Interlaced bool
	InOrder    bool // frames are never reordered, even if they have B slices
}

// ParseSPSFormat reports false for an SPS that does not parse, which H264.Write makes a problem.
func ParseSPSFormat(nal []byte) (SPSFormat, bool) {
	var sps h264.SPS
	if sps.Unmarshal(nal) != nil {
		return SPSFormat{}, false
	}
	return SPSFormat{
		BitDepth: 8 + int(sps.BitDepthLumaMinus8), WideChroma: sps.ChromaFormatIdc > 1, Interlaced: !sps.FrameMbsOnlyFlag,
		InOrder: sps.PicOrderCntType == 2 || sps.VUI != nil && sps.VUI.BitstreamRestriction != nil && sps.VUI.BitstreamRestriction.MaxNumReorderFrames == 0,
	}, true
}
