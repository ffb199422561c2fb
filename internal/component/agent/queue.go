package agent

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"github.com/fjord-media/fjord/internal/component/sound"
	pb "github.com/fjord-media/fjord/proto"
)

const (
	framePeriod = 20 * time.Millisecond
	// maxPacket is the size of an Opus packet that still fits into a datagram.
	maxPacket = 1100
	// quietPeak is the amplitude below which a frame has no speech: -40 dBFS.
	quietPeak = 0.01
	// abortedAfter is the silence after which half a sample counts as the end of an aborted utterance.
	abortedAfter = 2 * time.Second
	silentLevel  = 127 // in -dBov
)

// queue holds the audio of a track until it is played, and turns it into Opus packets.
type queue interface {
	// push returns a *RequestError for invalid data.
	push(data []byte) error
	size() int // in bytes
	clear()
	// ready reports whether a whole frame is queued.
	ready() bool
	// pop takes a frame, and pads it with silence if it is not ready.
	pop() (frame, error)
}

// frame is valid until the next pop.
type frame struct {
	packet   []byte
	duration time.Duration
	loud     bool
	level    uint8 // in -dBov
}

// ValidRate reports whether agents can send and receive PCM at a sample rate.
func ValidRate(rate int) bool { return slices.Contains([]int{8000, 16000, 24000, 48000}, rate) }

// Rates describes ValidRate in errors.
const Rates = "8000, 16000, 24000 or 48000"

func newQueue(c *pb.AgentRequest_CodecParameters) (queue, error) {
	rate := int(c.GetSampleRate())
	switch {
	case c.GetEncoding() == pb.AgentRequest_ENCODING_OPUS:
		decoder, err := sound.NewMonoDecoder(8000)
		return &opusQueue{decoder: decoder}, err
	case c.GetEncoding() != pb.AgentRequest_ENCODING_PCM16:
		return nil, invalid("addTrack: the encoding must be pcm16 or opus")
	case !ValidRate(rate):
		return nil, invalid("addTrack: the sample rate must be %s, got %d", Rates, rate)
	case c.GetChannels() != 1:
		return nil, invalid("addTrack: PCM must have 1 channel, got %d", c.GetChannels())
	}
	encoder, err := sound.NewLiveEncoder(rate)
	return &pcmQueue{encoder: encoder, samples: make([]float32, rate/50)}, err
}

func isLoud(pcm []float32) bool {
	return slices.ContainsFunc(pcm, func(v float32) bool { return max(v, -v) > quietPeak })
}

// level is the RMS in -dBov (RFC 6464).
func level(pcm []float32) uint8 {
	var energy float64
	for _, v := range pcm {
		energy += float64(v * v)
	}
	if energy == 0 {
		return silentLevel
	}
	return uint8(max(0, min(silentLevel, math.Round(-10*math.Log10(energy/float64(len(pcm)))))))
}

// buffer is the bytes of a queue.
type buffer struct{ bytes.Buffer }

func (b *buffer) size() int { return b.Len() }
func (b *buffer) clear()    { b.Buffer = bytes.Buffer{} }

// shrink releases the memory of a long utterance that has been played.
func (b *buffer) shrink() {
	if b.Cap() > 64<<10 && b.Len() < b.Cap()/8 {
		b.Buffer = *bytes.NewBuffer(bytes.Clone(b.Bytes()))
	}
}

// pcmQueue takes chunks that end anywhere, even within a sample, as those of an HTTP response do.
type pcmQueue struct {
	buffer
	encoder *sound.LiveEncoder
	samples []float32 // of one frame
	active  time.Time // when audio was last queued or played
}

func (q *pcmQueue) push(data []byte) error {
	if q.Len() == 1 && time.Since(q.active) >= abortedAfter {
		q.clear() // the byte would shift all later samples, which is loud noise
	}
	q.active = time.Now()
	q.Write(data)
	return nil
}

func (q *pcmQueue) ready() bool { return q.Len() >= 2*len(q.samples) }

func (q *pcmQueue) pop() (frame, error) {
	data := q.Next(min(q.Len()&^1, 2*len(q.samples)))
	if len(data) > 0 {
		q.active = time.Now()
	}
	for i := range len(data) / 2 {
		q.samples[i] = float32(int16(binary.LittleEndian.Uint16(data[2*i:]))) / 32768
	}
	clear(q.samples[len(data)/2:])
	q.shrink()
	q.encoder.Economize(crowded())
	packet, err := q.encoder.Encode(q.samples)
	return frame{packet: packet, duration: framePeriod, loud: isLoud(q.samples), level: level(q.samples)}, err
}

// opusQueue keeps each packet behind its length.
type opusQueue struct {
	buffer
	decoder *sound.Decoder // only measures the level
}

func opusDuration(packet []byte) time.Duration {
	return time.Duration(opus.PacketDuration2(packet)) * time.Second / sound.Rate
}

func (q *opusQueue) push(data []byte) error {
	if d := opusDuration(data); len(data) > maxPacket || d <= 0 || d > 120*time.Millisecond || bytes.HasPrefix(data, []byte("OggS")) {
		return invalid("trackData: expected one Opus packet of at most %d bytes, without a container", maxPacket)
	}
	q.Write(binary.BigEndian.AppendUint16(nil, uint16(len(data))))
	q.Write(data)
	return nil
}

func (q *opusQueue) ready() bool { return q.Len() > 0 }

func (q *opusQueue) pop() (frame, error) {
	if q.shrink(); !q.ready() {
		return frame{packet: []byte(sound.SilentPacket), duration: framePeriod, level: silentLevel}, nil
	}
	packet := q.Next(int(binary.BigEndian.Uint16(q.Next(2))))
	pcm, _ := q.decoder.Decode(packet) // subscribers conceal a damaged packet
	return frame{packet: packet, duration: opusDuration(packet), loud: isLoud(pcm), level: level(pcm)}, nil
}
