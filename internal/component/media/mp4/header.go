// Package mp4 cuts H.264 and audio into fragmented MP4 (ISO 14496-12) for HLS, and repairs such files.
package mp4

import (
	"errors"
	"fmt"
	"io"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// ErrDamaged says that a keyframe has no usable parameter sets. It is a fault of the source.
var ErrDamaged = errors.New("invalid H.264 parameter sets")

// MaxSide is the largest width or height of a video, that of 8K.
const MaxSide = 8192

// Clocks of a stream's tracks in Hz, and their IDs.
const (
	videoRate = 90000
	audioRate = sound.Rate

	videoTrack = 1
	audioTrack = 2
)

// Header is an init segment.
type Header struct {
	Data          []byte
	Width, Height int
	Codecs        string // as in RFC 6381
}

// newHeader makes the init segment for the newest parameter sets of a video.
func newHeader(video *H264, audio codecs.Codec, audioName string) (*Header, error) {
	codec, width, height, err := video.Describe()
	if err != nil {
		return nil, err
	}
	tracks := []*fmp4.InitTrack{{ID: videoTrack, TimeScale: videoRate, Codec: codec}, {ID: audioTrack, TimeScale: audioRate, Codec: audio}}
	data, err := Marshal("init segment", fmp4.Init{Tracks: tracks}.Marshal)
	if err != nil {
		return nil, err
	}
	return &Header{Data: data, Width: width, Height: height, Codecs: fmt.Sprintf("avc1.%x,%s", codec.SPS[1:4], audioName)}, nil
}

// Marshal returns the bytes of an init segment or a fragment. what names it in an error.
func Marshal(what string, marshal func(io.WriteSeeker) error) ([]byte, error) {
	var b seekablebuffer.Buffer
	if err := marshal(&b); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	return b.Bytes(), nil
}
