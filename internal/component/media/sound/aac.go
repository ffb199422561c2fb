//go:build !noaac

package sound

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	mbits "github.com/bluenviron/mediacommon/v2/pkg/bits"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	aac "github.com/tphakala/go-aac"
	"github.com/tphakala/go-aac/pcm"
)

// PlayerCodec is the codec of StreamEncoder as playlists name it (RFC 6381).
const PlayerCodec = "mp4a.40.2"

// StreamEncoder encodes mixed sound for players: as AAC-LC, which all of them know.
//
// Encoding is most of a stream's CPU time, and most rooms have only mono sources. So it encodes
// one channel and writes it twice, until the channels first differ.
type StreamEncoder struct {
	frames  *aac.Encoder
	mono    *aac.Encoder // nil once they have differed
	recent  []float32    // the last frames that mono has encoded
	config  mpeg4audio.AudioSpecificConfig
	pending [channels][]float32 // less than a frame
	unit    []byte

	silentFrames int    // in a row, up to primingFrames
	last         []byte // the unit of the last frame that was encoded
}

// monoTolerance is a difference between the channels that does not count: −54 dBFS. Concealing a
// lost mono packet gives each channel its own faint noise.
const monoTolerance = 1.0 / 512

// primingFrames bring the stereo encoder into the state of the mono one: frames overlap, and the
// choice of windows and the rate control depend on earlier ones.
const primingFrames = 8

func newStreamEncoder(bitrate int) (*StreamEncoder, error) {
	// With similar channels, the stereo tools leave bits unused, and the encoder repeats each frame
	// several times to spend them.
	config := aac.EncoderConfig{SampleRate: Rate, Channels: 1, Bitrate: cmp.Or(bitrate, 128_000) / channels, Coder: aac.CoderFast, DisableMS: true, DisableIS: true, DisablePNS: true, Cutoff: 16_000}
	e := &StreamEncoder{}
	var err error
	if e.mono, err = aac.NewEncoder(config); err == nil {
		config.Channels, config.Bitrate = channels, channels*config.Bitrate
		e.frames, err = aac.NewEncoder(config)
	}
	if err == nil {
		err = e.config.Unmarshal(e.frames.AudioSpecificConfig())
	}
	if err != nil {
		return nil, fmt.Errorf("AAC: %w", err)
	}
	return e, nil
}

// Codec describes the stream to a container.
func (e *StreamEncoder) Codec() codecs.Codec { return &codecs.MPEG4Audio{Config: e.config} }

// Delay is how many frames what comes out is behind what went in.
func (e *StreamEncoder) Delay() int { return e.frames.Delay() }

// Encode takes what a Mixer gives. emit must not keep what it gets.
func (e *StreamEncoder) Encode(samples []byte, emit func(unit []byte, frames int) error) error {
	for ; len(samples) >= 2*channels; samples = samples[2*channels:] {
		for c := range e.pending {
			e.pending[c] = append(e.pending[c], float32(int16(samples[2*c])|int16(samples[2*c+1])<<8)/32768)
		}
		if len(e.pending[0]) < aac.FrameSize {
			continue
		}
		unit, err := e.nextUnit()
		if err != nil {
			return fmt.Errorf("AAC: %w", err)
		}
		for c := range e.pending {
			e.pending[c] = e.pending[c][:0]
		}
		if len(unit) > 0 { // the first frame gives none
			if err := emit(unit, aac.FrameSize); err != nil {
				return err
			}
		}
	}
	return nil
}

// nextUnit repeats the unit of silence once the encoder holds nothing else. Encoding silence would cost
// about as much as speech.
func (e *StreamEncoder) nextUnit() (_ []byte, err error) {
	sounds := func(sample float32) bool { return sample != 0 }
	switch {
	case slices.ContainsFunc(e.pending[0], sounds), slices.ContainsFunc(e.pending[1], sounds):
		e.silentFrames = 0
	case e.silentFrames == primingFrames:
		return e.last, nil
	default:
		e.silentFrames++
	}

	e.last, err = e.encodeFrame()
	return e.last, err
}

func (e *StreamEncoder) encodeFrame() (unit []byte, err error) {
	same := func(left, right float32) bool { return max(left-right, right-left) <= monoTolerance }
	if e.mono != nil && slices.EqualFunc(e.pending[0], e.pending[1], same) {
		e.recent = append(slices.Delete(e.recent, 0, max(0, len(e.recent)-(primingFrames-1)*aac.FrameSize)), e.pending[0]...)
		if e.unit, err = e.mono.EncodeFrame(e.unit[:0], e.pending[:1]); err != nil || len(e.unit) == 0 {
			return nil, err
		}
		return channelPair(e.unit), nil
	}
	for frame := range slices.Chunk(e.recent, aac.FrameSize) {
		if e.unit, err = e.frames.EncodeFrame(e.unit[:0], [][]float32{frame, frame}); err != nil {
			return nil, err
		}
	}
	e.mono, e.recent = nil, nil
	e.unit, err = e.frames.EncodeFrame(e.unit[:0], e.pending[:])
	return e.unit, err
}

// channelPair converts a frame with a single_channel_element into one with a channel_pair_element
// that has the channel twice (ISO 14496-3 §4.4.2.1).
func channelPair(mono []byte) []byte {
	const head, end, endBits = 7, 0b111, 3 // bits of the element's ID and tag; the ID that ends a frame
	channelEnd := 8*len(mono) - bits.TrailingZeros8(mono[len(mono)-1]) - endBits
	pair, at := make([]byte, 2*len(mono)+1), 0
	mbits.WriteBitsUnsafe(pair, &at, 0b001_0000_0, head+1) // ID, tag, and no common window
	for range channels {
		for from := head; from < channelEnd; {
			n := min(32, channelEnd-from)
			mbits.WriteBitsUnsafe(pair, &at, mbits.ReadBitsUnsafe(mono, &from, n), n)
		}
	}
	mbits.WriteBitsUnsafe(pair, &at, end, endBits)
	return pair[:(at+7)/8]
}

// NewAACDecoder decodes the AAC-LC of a stream. It returns interleaved samples, valid until
// the next call, and their rate and channels are those of the configuration.
func NewAACDecoder(config *mpeg4audio.AudioSpecificConfig) (func(unit []byte) ([]int16, error), error) {
	raw, err := config.Marshal()
	if err != nil {
		return nil, fmt.Errorf("AAC: %w", err)
	}
	d, err := pcm.NewRawDecoder(raw)
	if err != nil {
		return nil, fmt.Errorf("AAC: %w", err)
	}
	var out []byte
	var samples []int16
	return func(unit []byte) ([]int16, error) {
		var err error
		if out, _, err = d.DecodeFrame(out[:0], unit); err != nil {
			return nil, fmt.Errorf("AAC: %w", err)
		}
		samples = samples[:0]
		for i := 0; i+2 <= len(out); i += 2 {
			samples = append(samples, int16(out[i])|int16(out[i+1])<<8)
		}
		return samples, nil
	}, nil
}
