package sound

import (
	"fmt"
	"slices"
	"time"

	"github.com/thesyncim/gopus"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Decoder decodes the Opus packets of one track.
type Decoder struct {
	opus        *gopus.Decoder
	pcm         []float32
	rate, count int
	concealed   time.Duration // since the last packet
}

// NewDecoder makes one for stereo at Rate, whatever the packets have.
func NewDecoder() (*Decoder, error) { return newDecoder(Rate, channels) }

func newDecoder(rate, count int) (*Decoder, error) {
	config := gopus.DefaultDecoderConfig(rate, count)
	d, err := gopus.NewDecoder(config)
	if err != nil {
		return nil, fmt.Errorf("opus: %w", err)
	}
	return &Decoder{opus: d, pcm: make([]float32, config.MaxPacketSamples*count), rate: rate, count: count}, nil
}

// Decode returns interleaved samples, valid until the next call.
func (d *Decoder) Decode(packet []byte) (pcm []float32, err error) {
	defer d.survive(&err)
	d.concealed = 0
	return d.decode(packet)
}

// survive turns a panic of the codec into an error: one peer's packet must not end the mix of a whole room.
func (d *Decoder) survive(err *error) {
	if v := recover(); v != nil {
		run.Log(nil, run.Caught("Opus decoder", v))
		d.opus.Reset()
		*err = fmt.Errorf("opus: the decoder failed: %v", v)
	}
}

func (d *Decoder) decode(packet []byte) ([]float32, error) {
	room := d.pcm
	if len(packet) == 0 { // concealment may fill all the room that it gets
		room = room[:d.rate/50*d.count]
	}
	n, err := d.opus.Decode(packet, room)
	if err != nil {
		return nil, fmt.Errorf("opus: %w", err)
	}
	return d.pcm[:n*d.count], nil
}

// frameTicks is how long a packet of an Encoder is on the clock of RTP: 20 ms.
const frameTicks = Rate / 50

// Encoder makes Opus packets of samples that come with the timestamps of an RTP stream.
type Encoder struct {
	opus      *gopus.Encoder
	resampler *Resampler // nil: Opus takes the rate
	rate      int        // of the stream
	frame     int        // samples of a packet, of all channels
	pcm       []int16    // waits for more
	next      uint32     // timestamp of pcm, at Rate
	source    int64      // newest timestamp of the stream, without wrap-around
	known     bool
	packet    []byte
}

// NewEncoder makes one for sound of so many samples a second and channels.
func NewEncoder(rate, count int) (*Encoder, error) {
	e := &Encoder{rate: rate, packet: make([]byte, 1275)}
	if count < 1 || count > channels {
		return nil, fmt.Errorf("audio with %d channels is not supported", count)
	}
	own := rate
	if !slices.Contains([]int{8000, 12000, 16000, 24000, 48000}, rate) {
		if rate < 4000 || rate > 192000 {
			return nil, fmt.Errorf("audio of %d Hz is not supported", rate)
		}
		own = Rate
		e.resampler = NewResampler(rate, own, count)
	}
	var err error
	if e.opus, err = gopus.NewEncoder(gopus.EncoderConfig{SampleRate: own, Channels: count, Application: gopus.ApplicationAudio}); err != nil {
		return nil, fmt.Errorf("opus: %w", err)
	}
	e.frame = own / 50 * count
	return e, nil
}

// Encode takes interleaved samples. Packets go to emit with their timestamps; emit must
// not keep them.
func (e *Encoder) Encode(pcm []int16, timestamp uint32, emit func(packet []byte, timestamp uint32) error) error {
	if !e.known {
		e.source = int64(timestamp)
	}
	e.source += int64(int32(timestamp - uint32(e.source)))
	at := uint32(e.source * Rate / int64(e.rate))
	held := uint32(len(e.pcm) * frameTicks / e.frame)
	if gap := int32(at - e.next - held); !e.known || gap > Rate/10 || gap < -Rate/10 {
		e.pcm, e.next, e.known = e.pcm[:0], at, true
	}
	if e.resampler != nil {
		pcm = e.resampler.Write(pcm)
	}
	e.pcm = append(e.pcm, pcm...)
	return e.drain(emit)
}

// drain encodes the whole packets that wait.
func (e *Encoder) drain(emit func(packet []byte, timestamp uint32) error) error {
	for len(e.pcm) >= e.frame {
		n, err := e.opus.EncodeInt16(e.pcm[:e.frame], e.packet)
		if err != nil {
			return fmt.Errorf("opus: %w", err)
		}
		e.pcm = append(e.pcm[:0], e.pcm[e.frame:]...)
		if err := emit(e.packet[:n], e.next); err != nil {
			return err
		}
		e.next += frameTicks
	}
	return nil
}
