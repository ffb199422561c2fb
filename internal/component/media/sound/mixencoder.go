package sound

import (
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/thesyncim/gopus"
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

type opusMixEncoder struct {
	opus   *gopus.Encoder
	pcm    []int16
	packet []byte
}

func newOpusMixEncoder(bitrate int) (*opusMixEncoder, error) {
	o, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: Rate, Channels: channels, Application: gopus.ApplicationAudio})
	if err == nil && bitrate > 0 {
		err = o.SetBitrate(bitrate)
	}
	if err != nil {
		return nil, fmt.Errorf("opus: %w", err)
	}
	return &opusMixEncoder{opus: o, packet: make([]byte, 1275)}, nil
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
	for len(e.pcm) >= frameTicks*channels {
		n, err := e.opus.EncodeInt16(e.pcm[:frameTicks*channels], e.packet)
		if err != nil {
			return fmt.Errorf("opus: %w", err)
		}
		e.pcm = append(e.pcm[:0], e.pcm[frameTicks*channels:]...)
		if err := emit(e.packet[:n], frameTicks); err != nil {
			return err
		}
	}
	return nil
}
