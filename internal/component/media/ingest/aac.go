package ingest

import (
	"errors"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// AAC converts frames to Opus packets. Timestamps have the sample rate on the way in, and 48 kHz on the way out.
type AAC func(units [][]byte, timestamp uint32, emit func(packet []byte, timestamp uint32) error) error

// NewAAC fails for a profile that only ffmpeg decodes.
func NewAAC(declared *mpeg4audio.AudioSpecificConfig) (AAC, error) {
	if declared.ChannelConfig < 1 || declared.ChannelConfig > 2 || declared.ExtensionType != 0 {
		return nil, errors.New("HE-AAC, or AAC with more than two channels")
	}
	var decode func([]byte) ([]int16, error)
	var encoder *sound.Encoder
	count := 0
	configure := func(channels int) error {
		config := mpeg4audio.AudioSpecificConfig{Type: declared.Type, SampleRate: declared.SampleRate, ChannelConfig: uint8(channels), FrameLengthFlag: declared.FrameLengthFlag}
		d, err := sound.NewAACDecoder(&config)
		if err != nil {
			return err
		}
		e, err := sound.NewEncoder(config.SampleRate, channels)
		if err == nil {
			decode, encoder, count = d, e, channels
		}
		return err
	}
	if err := configure(int(declared.ChannelConfig)); err != nil {
		return nil, err
	}
	corrected := false // once, so that a stream cannot make Fjord build codecs for each frame
	return func(units [][]byte, at uint32, emit func([]byte, uint32) error) error {
		for _, unit := range units {
			// Cameras declare the wrong count. The first element is 0 for one channel, and 1 for a pair.
			if len(unit) > 0 && unit[0]>>5 <= 1 && int(unit[0]>>5)+1 != count && !corrected {
				corrected = true
				if err := configure(int(unit[0]>>5) + 1); err != nil {
					return err
				}
			}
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

// ADTSName is what users read about AAC that NewAAC refuses.
const ADTSName = "this profile of AAC"

// NewADTS returns what packs frames for ffmpeg, or nil if ADTS cannot describe them. It describes only the
// core of HE-AAC: the decoder finds the extensions in the frames.
func NewADTS(config *mpeg4audio.AudioSpecificConfig) func(units [][]byte) ([]byte, error) {
	header := mpeg4audio.ADTSPacket{Type: config.Type, SampleRate: config.SampleRate, ChannelConfig: config.ChannelConfig}
	if header.Type == mpeg4audio.ObjectTypeSBR || header.Type == mpeg4audio.ObjectTypePS {
		header.Type = mpeg4audio.ObjectTypeAACLC
	}
	if _, err := (mpeg4audio.ADTSPackets{&header}).Marshal(); err != nil {
		return nil
	}
	return func(units [][]byte) ([]byte, error) {
		var packets mpeg4audio.ADTSPackets
		for _, unit := range units {
			packet := header
			packet.AU = unit
			packets = append(packets, &packet)
		}
		return packets.Marshal()
	}
}
