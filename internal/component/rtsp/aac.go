package rtsp

import (
	"errors"
	"fmt"

	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpfragmented"
	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpmpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

// maxFragments is how many packets one AAC frame may have.
const maxFragments = 64

// aacUnpacker returns the AAC frames that a packet completes.
type aacUnpacker func(*rtp.Packet) ([][]byte, error)

// unpackAAC reads the payload formats of RFC 3640 and RFC 6416.
func unpackAAC(f format.Format) (config *mpeg4audio.AudioSpecificConfig, _ aacUnpacker, _ error) {
	var create func() (aacUnpacker, error)
	switch f := f.(type) {
	case *format.MPEG4Audio:
		if max(f.SizeLength, f.IndexLength, f.IndexDeltaLength) > 32 { // the decoder's lengths would overflow
			return nil, nil, errors.New("AAC with header fields of more than 32 bits")
		}
		config, create = f.Config, func() (aacUnpacker, error) {
			d, err := f.CreateDecoder()
			return d.Decode, err
		}
	case *format.MPEG4AudioLATM:
		if !f.CPresent && f.StreamMuxConfig != nil {
			config, create = f.StreamMuxConfig.Programs[0].Layers[0].AudioSpecificConfig, func() (aacUnpacker, error) { return unpackLATM(f) }
		}
	}
	if config == nil || config.SampleRate < 4000 || config.SampleRate > 192000 {
		return nil, nil, errors.New("AAC without a valid configuration in the SDP")
	}
	unpack, err := create()
	if err != nil {
		return nil, nil, fmt.Errorf("AAC: %w", err)
	}
	fragments := 0
	return config, func(p *rtp.Packet) ([][]byte, error) {
		// The decoder keeps thousands of one-byte fragments, each with its whole packet.
		if fragments++; fragments > maxFragments {
			fragments = 0
			if unpack, err = create(); err != nil {
				return nil, fmt.Errorf("AAC: %w", err)
			}
			return nil, fmt.Errorf("an AAC frame has more than %d packets", maxFragments)
		}
		units, err := unpack(p)
		if errors.Is(err, rtpmpeg4audio.ErrMorePacketsNeeded) || errors.Is(err, rtpfragmented.ErrMorePacketsNeeded) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("AAC: %w", err)
		}
		fragments = 0
		return units, nil
	}, nil
}

// unpackLATM reads frames that each follow their length, which is a sum of bytes.
func unpackLATM(f *format.MPEG4AudioLATM) (aacUnpacker, error) {
	d, err := f.CreateDecoder()
	return func(p *rtp.Packet) (units [][]byte, err error) {
		data, err := d.Decode(p)
		for err == nil && len(data) > 0 && len(units) <= int(f.StreamMuxConfig.NumSubFrames) {
			size := 0
			for more := true; more && len(data) > 0; data = data[1:] {
				size, more = size+int(data[0]), data[0] == 0xff
			}
			if size > len(data) {
				return nil, errors.New("a LATM frame is cut off")
			}
			units, data = append(units, data[:size]), data[size:]
		}
		return units, err
	}, err
}

func convertAAC(f format.Format) (converter, error) {
	declared, unpack, err := unpackAAC(f)
	if err != nil {
		return nil, err
	}
	convert, err := ingest.NewAAC(declared)
	if err != nil {
		return nil, err
	}
	return func(p *rtp.Packet, emit func([]byte, uint32) error) error {
		units, err := unpack(p)
		if err != nil {
			return err
		}
		return convert(units, p.Timestamp, emit)
	}, nil
}
