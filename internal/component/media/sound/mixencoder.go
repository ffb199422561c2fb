package sound

import (
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
)

// MixEncoder encodes what a Mixer gives.
type MixEncoder interface {
	Codec() codecs.Codec
	Delay() int
	Encode(samples []byte, emit func(unit []byte, frames int) error) error
}

// NewStreamEncoder makes one for stereo at Rate.
func NewStreamEncoder() (*StreamEncoder, error) { return newStreamEncoder(0) }

// NewMixEncoder makes a StreamEncoder, or one for Opus. bitrate is in bit/s; 0: the default.
func NewMixEncoder(opus bool, bitrate int) (MixEncoder, error) {
	if opus {
		return newOpusMixEncoder(bitrate)
	}
	return newStreamEncoder(bitrate)
}

type opusMixEncoder struct{ *Encoder }

func newOpusMixEncoder(bitrate int) (*opusMixEncoder, error) {
	e, err := NewEncoder(Rate, channels)
	if err != nil || bitrate <= 0 {
		return &opusMixEncoder{e}, err
	}
	if err := e.opus.SetBitrate(bitrate); err != nil {
		return nil, fmt.Errorf("opus: %w", err)
	}
	return &opusMixEncoder{e}, nil
}

// Codec describes the stream to a container.
func (e *opusMixEncoder) Codec() codecs.Codec { return &codecs.Opus{ChannelCount: channels} }

// Delay is how many frames what comes out is behind what went in.
func (e *opusMixEncoder) Delay() int { return e.opus.Lookahead() }

// Encode takes what a Mixer gives. emit must not keep what it gets.
func (e *opusMixEncoder) Encode(samples []byte, emit func(unit []byte, frames int) error) error {
	for i := 0; i+2 <= len(samples); i += 2 {
		e.pcm = append(e.pcm, int16(samples[i])|int16(samples[i+1])<<8)
	}
	return e.drain(func(packet []byte, _ uint32) error { return emit(packet, frameTicks) })
}
