package mp4

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
)

// H264 keeps the newest parameter sets of a video. The zero value has none.
type H264 struct{ sps, pps []byte }

// Split returns the slices of an access unit, and remembers its parameter sets.
func (v *H264) Split(unit [][]byte) (payload [][]byte, keyFrame bool) {
	for _, nal := range unit {
		if len(nal) == 0 {
			continue
		}
		switch h264.NALUType(nal[0] & 0x1f) {
		case h264.NALUTypeSPS:
			v.sps = bytes.Clone(nal)
		case h264.NALUTypePPS:
			v.pps = bytes.Clone(nal)
		case h264.NALUTypeAccessUnitDelimiter, h264.NALUTypeSEI, h264.NALUTypeFillerData:
		case h264.NALUTypeIDR:
			keyFrame = true
			payload = append(payload, nal)
		default:
			payload = append(payload, nal)
		}
	}
	return payload, keyFrame
}

// Describe validates the parameter sets, and returns them with the size of the video.
func (v *H264) Describe() (codec *codecs.H264, width, height int, err error) {
	if v.sps == nil || v.pps == nil {
		return nil, 0, 0, errors.New("a keyframe has no SPS or PPS")
	}
	if len(v.sps) > math.MaxUint16 || len(v.pps) > math.MaxUint16 {
		return nil, 0, 0, errors.New("an SPS or PPS is longer than 64 KiB")
	}
	var sps h264.SPS
	if err := sps.Unmarshal(v.sps); err != nil {
		return nil, 0, 0, fmt.Errorf("SPS: %w", err)
	}
	if err := accessunit.CheckPPS(v.pps); err != nil {
		return nil, 0, 0, err
	}
	return &codecs.H264{SPS: v.sps, PPS: v.pps}, sps.Width(), sps.Height(), CheckSize(sps.Width(), sps.Height())
}

// CheckSize refuses a video that is empty or larger than MaxSide.
func CheckSize(width, height int) error {
	if min(width, height) < 1 || max(width, height) > MaxSide {
		return fmt.Errorf("the size %dx%d is outside 1 to %d", width, height, MaxSide)
	}
	return nil
}
