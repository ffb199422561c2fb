package mp4

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component"
)

// ErrDamaged says that a keyframe has no usable parameter sets. It is a fault of the source.
var ErrDamaged = errors.New("invalid H.264 parameter sets")

// MaxSide is the largest width or height of a video, that of 8K.
const MaxSide = 8192

// parameterSets is never nil.
func (m *Muxer) parameterSets() []byte { return append([]byte{}, slices.Concat(m.sps, m.pps)...) }

// header makes the init segment for the newest parameter sets.
func (m *Muxer) header() (*Header, error) {
	h := &Header{}
	var tracks []*fmp4.InitTrack
	if !m.NoPicture {
		if m.sps == nil || m.pps == nil {
			return nil, errors.New("a keyframe has no SPS or PPS")
		}
		if len(m.sps) > math.MaxUint16 || len(m.pps) > math.MaxUint16 {
			return nil, errors.New("an SPS or PPS is longer than 64 KiB")
		}
		var sps h264.SPS
		if err := sps.Unmarshal(m.sps); err != nil {
			return nil, fmt.Errorf("SPS: %w", err)
		}
		if err := component.CheckPPS(m.pps); err != nil {
			return nil, err
		}
		h.Width, h.Height, h.Codecs = sps.Width(), sps.Height(), fmt.Sprintf("avc1.%02x%02x%02x", m.sps[1], m.sps[2], m.sps[3])
		if min(h.Width, h.Height) < 1 || max(h.Width, h.Height) > MaxSide {
			return nil, fmt.Errorf("the size %dx%d is outside 1 to %d", h.Width, h.Height, MaxSide)
		}
		tracks = append(tracks, &fmp4.InitTrack{ID: videoTrack, TimeScale: videoRate, Codec: &codecs.H264{SPS: m.sps, PPS: m.pps}})
	}
	if m.Sound != nil {
		h.Codecs = strings.TrimPrefix(h.Codecs+","+m.SoundName, ",")
		tracks = append(tracks, &fmp4.InitTrack{ID: soundTrack, TimeScale: soundRate, Codec: m.Sound})
	}
	var b seekablebuffer.Buffer
	if err := (fmp4.Init{Tracks: tracks}).Marshal(&b); err != nil {
		return nil, fmt.Errorf("init segment: %w", err)
	}
	h.Data = b.Bytes()
	return h, nil
}
