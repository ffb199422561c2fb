package rtsp

import (
	"fmt"
	"slices"

	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// converter makes Opus packets, with timestamps of 48 kHz, of a camera's packet.
type converter func(p *rtp.Packet, emit func(packet []byte, timestamp uint32) error) error

func newConverter(f format.Format) (converter, error) {
	switch f := f.(type) {
	case *format.Opus:
		if f.ChannelCount > 2 {
			return nil, fmt.Errorf("audio with %d channels is not supported", f.ChannelCount)
		}
		return func(p *rtp.Packet, emit func([]byte, uint32) error) error { return emit(p.Payload, p.Timestamp) }, nil
	case *format.G711:
		return convertG711(f)
	case *format.LPCM:
		return convertLPCM(f)
	case *format.MPEG4Audio, *format.MPEG4AudioLATM:
		return convertAAC(f)
	}
	return nil, fmt.Errorf("%s is not supported", codecName(f))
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

// convertLPCM reads L8, which is unsigned, and L16 and L24, which are big-endian (RFC 3551, RFC 3190).
func convertLPCM(f *format.LPCM) (converter, error) {
	encoder, err := sound.NewEncoder(f.SampleRate, f.ChannelCount)
	if err != nil {
		return nil, err
	}
	width := f.BitDepth / 8
	var pcm []int16
	return func(p *rtp.Packet, emit func([]byte, uint32) error) error {
		if len(p.Payload)%(width*f.ChannelCount) != 0 {
			return fmt.Errorf("a packet of %s ends within a sample", f.RTPMap())
		}
		pcm = pcm[:0]
		for sample := range slices.Chunk(p.Payload, width) {
			if width == 1 {
				pcm = append(pcm, (int16(sample[0])-128)<<8)
			} else {
				pcm = append(pcm, int16(sample[0])<<8|int16(sample[1]))
			}
		}
		return encoder.Encode(pcm, p.Timestamp, emit)
	}, nil
}
