package file

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

var (
	errNALs   = errors.New("an H.264 frame is damaged")
	startCode = []byte{0, 0, 1}
)

// splitNALs returns the NAL units of a frame, none of them empty. They have lengths in front if
// the track has an avcC record, and start codes otherwise, as in MPEG-TS and Chromium's WebM.
func splitNALs(f frame) (nals [][]byte, err error) {
	if f.nals != nil {
		return f.nals, nil
	}
	config, data := f.track.config, f.data
	for len(data) > 0 {
		var nal []byte
		if !accessunit.IsAVCRecord(config) {
			nal, data, _ = bytes.Cut(data, startCode)
			nal = bytes.TrimRight(nal, "\x00")
		} else {
			prefix, size := min(int(config[4]&3)+1, len(data)), int64(0)
			for _, b := range data[:prefix] {
				size = size<<8 | int64(b)
			}
			if data = data[prefix:]; size > int64(len(data)) {
				return nil, errNALs
			}
			nal, data = data[:size], data[size:]
		}
		if len(nals) == accessunit.MaxUnitNALs {
			return nil, errNALs
		}
		if len(nal) > 0 {
			nals = append(nals, nal)
		}
	}
	return nals, nil
}

func nalType(nal []byte) h264.NALUType { return h264.NALUType(nal[0] & 0x1f) }

// h264Obstacle says why browsers cannot play a frame, or is "".
func h264Obstacle(nals [][]byte) string {
	frames := 0
	for _, nal := range nals {
		switch nalType(nal) {
		case h264.NALUTypeSPS:
			if obstacle := spsObstacle(nal); obstacle != "" {
				return obstacle
			}
		case h264.NALUTypeIDR, h264.NALUTypeNonIDR:
			slice := accessunit.ParseSlice(nal)
			if slice.Bidirectional {
				return "the H.264 video has B-frames"
			}
			if slice.First {
				frames++
			}
		default:
		}
	}
	if frames > 1 {
		return "several H.264 frames share a timestamp"
	}
	return ""
}

func spsObstacle(nal []byte) string {
	switch sps, ok := accessunit.ParseSPSFormat(nal); {
	case !ok: // a browser may decode it
	case sps.BitDepth > 8:
		return fmt.Sprintf("the H.264 video has %d bits per sample", sps.BitDepth)
	case sps.WideChroma:
		return "the H.264 video has 4:2:2 or 4:4:4 chroma"
	case sps.Interlaced:
		return "the H.264 video is interlaced"
	}
	return ""
}
