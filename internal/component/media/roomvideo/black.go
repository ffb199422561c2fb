package roomvideo

import (
	_ "embed" // the black frames

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// black is shown while a room has no video: two keyframes of 640×360. Made with
//
//	ffmpeg -f lavfi -i color=black:size=640x360:rate=30 -frames:v 2 -c:v libx264 -profile:v baseline -level 3.0 \
//	  -x264-params keyint=1:repeat-headers=1:qp=30 -bsf:v filter_units=remove_types=6 black.h264
//
// The SPS must state a usual frame rate: ffmpeg 5 applies it to later video that states none.
//
//go:embed black.h264
var black []byte

// blackFrames are its access units.
func blackFrames() (units [][][]byte, err error) {
	var nals h264.AnnexB
	if err := nals.Unmarshal(black); err != nil {
		return nil, err
	}
	var unit [][]byte
	for _, nal := range nals {
		unit = append(unit, nal)
		if h264.NALUType(nal[0]&0x1f) == h264.NALUTypeIDR {
			units, unit = append(units, unit), nil
		}
	}
	return units, nil
}
