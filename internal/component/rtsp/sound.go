package rtsp

import (
	"errors"
	"fmt"

	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpmpeg4audio"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/sound"
)

// converter makes Opus packets, with timestamps of 48 kHz, of a camera's packet.
type converter func(p *rtp.Packet, emit func(packet []byte, timestamp uint32) error) error

// findSound looks for sound that can be published. media is nil if there is none.
func findSound(session *description.Session) (media *description.Media, form format.Format, convert converter, err error) {
	for _, m := range session.Medias {
		if m.Type != description.MediaTypeAudio {
			continue
		}
		for _, f := range m.Formats {
			if convert, err = newConverter(f); err == nil {
				return m, f, convert, nil
			}
		}
	}
	return nil, nil, nil, err
}

func newConverter(f format.Format) (converter, error) {
	switch f := f.(type) {
	case *format.Opus:
		if f.ChannelCount > 2 {
			return nil, fmt.Errorf("audio with %d channels is not supported", f.ChannelCount)
		}
		return func(p *rtp.Packet, emit func([]byte, uint32) error) error { return emit(p.Payload, p.Timestamp) }, nil
	case *format.G711:
		return convertG711(f)
	case *format.MPEG4Audio:
		return convertAAC(f)
	}
	return nil, fmt.Errorf("%s is none of Opus, G.711 and AAC", f.RTPMap())
}

func convertG711(f *format.G711) (converter, error) {
	encoder, err := sound.NewEncoder(f.SampleRate, f.ChannelCount)
	if err != nil {
		return nil, err
	}
	return func(p *rtp.Packet, emit func([]byte, uint32) error) error {
		return encoder.Encode(sound.FromG711(p.Payload, f.MULaw), p.Timestamp, emit)
	}, nil
}

// maxFragments is how many packets one AAC frame may have.
const maxFragments = 64

func convertAAC(f *format.MPEG4Audio) (converter, error) {
	if f.Config == nil || f.Config.ChannelConfig < 1 || f.Config.ChannelConfig > 2 {
		return nil, errors.New("AAC without a configuration, or with more than two channels")
	}
	if max(f.SizeLength, f.IndexLength, f.IndexDeltaLength) > 32 { // the decoder's lengths would overflow
		return nil, errors.New("AAC with header fields of more than 32 bits")
	}
	count := int(f.Config.ChannelConfig) // the same, up to two
	units, err := f.CreateDecoder()
	if err != nil {
		return nil, fmt.Errorf("AAC: %w", err)
	}
	decode, err := sound.NewAACDecoder(f.Config)
	if err != nil {
		return nil, err
	}
	encoder, err := sound.NewEncoder(f.Config.SampleRate, count)
	if err != nil {
		return nil, err
	}
	fragments := 0
	return func(p *rtp.Packet, emit func([]byte, uint32) error) error {
		// The decoder keeps thousands of one-byte fragments, each with its whole packet.
		if fragments++; fragments > maxFragments {
			fragments = 0
			if units, err = f.CreateDecoder(); err != nil {
				return fmt.Errorf("AAC: %w", err)
			}
			return fmt.Errorf("an AAC frame has more than %d packets", maxFragments)
		}
		list, err := units.Decode(p)
		if errors.Is(err, rtpmpeg4audio.ErrMorePacketsNeeded) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("AAC: %w", err)
		}
		fragments = 0
		at := p.Timestamp
		for _, unit := range list {
			pcm, err := decode(unit)
			if err != nil {
				return err
			}
			if err := encoder.Encode(pcm, at, emit); err != nil {
				return err
			}
			at += uint32(len(pcm) / count)
		}
		return nil
	}, nil
}
