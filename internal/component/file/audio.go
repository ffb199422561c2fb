package file

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/thesyncim/gopus"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

const (
	opusRate = 48000
	// opusConfigSize is the size of OpusHead after its magic, and of MP4's dOps, without a channel map.
	opusConfigSize = 11
	// maxPayload fits the path to any subscriber, TURN included.
	maxPayload = 1200
	// audioSlack is how far a container's timestamp may be from the end of the previous packet
	// without being a gap or an overlap. Containers round, and recorders stamp by arrival.
	audioSlack = 60 * time.Millisecond
)

var errOverlap = errors.New("audio packets overlap")

// opusObstacle says why browsers cannot play Opus with a configuration (RFC 7845 §5.1), or is "".
func opusObstacle(config []byte) string {
	switch {
	case len(config) < opusConfigSize:
		return "the Opus audio has no valid header"
	case config[1] > 2:
		return fmt.Sprintf("the Opus audio has %d channels", config[1])
	case config[1] == 0, config[10] != 0 && (len(config) == opusConfigSize || config[11] != 1):
		return "the Opus audio has several streams"
	}
	return ""
}

// packet is an Opus packet that is ready for RTP.
type packet struct {
	at   time.Duration
	data []byte
}

// audioConverter turns frames of Opus or AAC into Opus packets whose timestamps do not overlap.
type audioConverter struct {
	packets []packet      // in order; the caller removes them
	end     time.Duration // of the newest packet
	begun   bool
	aac     *aacDecoder
}

// add converts a frame. After an error, it can take the next one.
func (a *audioConverter) add(f frame) error {
	if f.track.codec == codecOpus {
		if f.follows {
			f.at = a.end
		}
		return a.addOpus(f.data, f.at)
	}
	config := f.config
	if config == nil {
		config = f.track.config
	}
	if a.aac == nil || !bytes.Equal(config, a.aac.config) {
		decoder, err := newAACDecoder(config)
		if err != nil {
			return err
		}
		a.aac = decoder
	}
	return a.aac.convert(f, a.addOpus)
}

func (a *audioConverter) addOpus(data []byte, at time.Duration) error {
	samples := opus.PacketDuration2(data)
	length := duration(samples, opusRate)
	switch {
	case samples <= 0 || samples > maxSamples:
		return errDuration
	case at+length <= 0: // trimmed by an edit list
		return nil
	case a.begun && at < a.end-2*audioSlack:
		return errOverlap
	case !a.begun || at > a.end+audioSlack:
		a.begun, a.end = true, max(at, 0)
	}
	parts := [][]byte{data}
	if len(data) > maxPayload {
		var err error
		if parts, err = splitOpus(data); err != nil {
			return err
		}
	}
	for _, part := range parts {
		a.packets = append(a.packets, packet{a.end, part})
		a.end += length / time.Duration(len(parts))
	}
	return nil
}

// splitOpus makes a packet of each frame of a packet (RFC 6716 §3.2).
func splitOpus(data []byte) (packets [][]byte, err error) {
	info, err := gopus.ParsePacket(data)
	if err != nil {
		return nil, fmt.Errorf("an Opus packet is damaged: %w", err)
	}
	at := len(data) - info.Padding
	for _, size := range info.FrameSizes {
		at -= size
	}
	for _, size := range info.FrameSizes {
		packets = append(packets, append([]byte{data[0] &^ 3}, data[at:at+size]...))
		at += size
	}
	return packets, nil
}

// aacDecoder converts AAC-LC to Opus.
type aacDecoder struct {
	config   []byte
	rate     int64
	channels int
	decode   func([]byte) ([]int16, error)
	encoder  *sound.Encoder
	end      time.Duration // of the previous frame
}

func newAACDecoder(config []byte) (*aacDecoder, error) {
	var parsed mpeg4audio.AudioSpecificConfig
	if err := parsed.Unmarshal(config); err != nil || parsed.Type != mpeg4audio.ObjectTypeAACLC {
		return nil, errors.New("the AAC audio is not AAC-LC")
	}
	if parsed.ChannelConfig != 1 && parsed.ChannelConfig != 2 {
		return nil, errors.New("the AAC audio has surround channels")
	}
	d := &aacDecoder{config: config, rate: int64(parsed.SampleRate), channels: int(parsed.ChannelConfig)}
	var err error
	if d.encoder, err = sound.NewEncoder(parsed.SampleRate, d.channels); err != nil {
		return nil, err
	}
	d.decode, err = sound.NewAACDecoder(&parsed)
	return d, err
}

func (d *aacDecoder) convert(f frame, emit func([]byte, time.Duration) error) error {
	pcm, err := d.decode(f.data)
	if err != nil {
		return err
	}
	at := f.at
	if f.follows {
		at = d.end
	}
	if d.end = at + duration(int64(len(pcm)/d.channels), d.rate); at < 0 { // it only primes the decoder
		return nil
	}
	return d.encoder.Encode(pcm, uint32(ticks(at, d.rate)), func(data []byte, timestamp uint32) error {
		ahead := int32(timestamp - uint32(ticks(at, opusRate)))
		return emit(bytes.Clone(data), at+duration(int64(ahead), opusRate))
	})
}
