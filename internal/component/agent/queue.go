package agent

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"github.com/fjord-media/fjord/internal/component/media/sound"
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
	duration() time.Duration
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
	audio    time.Duration // without the padding
	bytes    int           // of TrackData
	loud     bool
	level    uint8 // in -dBov
}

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
	encoder, err := sound.NewLiveEncoder(opusRates[rate])
	return &pcmQueue{encoder: encoder, converter: newConverter(rate, opusRates[rate]), samples: make([]float32, rate/50)}, err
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

// pcmQueue takes chunks that end anywhere, even within a sample, as those of an HTTP response do.
type pcmQueue struct {
	buffer
	encoder   *sound.LiveEncoder
	samples   []float32 // of one frame
	active    time.Time // when audio was last queued or played
	converter *converter
	// split is set once a chunk has ended within a sample. If that was the end of an aborted utterance,
	// its last byte shifts all later samples, which is loud noise.
	split   bool
	skipped int // such bytes, since the last frame
}

func (q *pcmQueue) push(data []byte) error {
	if q.size() == 1 && time.Since(q.active) >= abortedAfter {
		q.skipByte()
	}
	q.active, q.split = time.Now(), q.split || len(data)%2 == 1
	q.write(data)
	return nil
}

func (q *pcmQueue) skipByte() { q.skipped += len(q.next(1)) }

func (q *pcmQueue) clear() {
	q.buffer.clear()
	q.skipped = 0
}

func (q *pcmQueue) ready() bool { return q.size() >= 2*len(q.samples) }

func (q *pcmQueue) duration() time.Duration { return q.durationOf(q.size()) }

func (q *pcmQueue) durationOf(size int) time.Duration {
	return time.Duration(size/2) * framePeriod / time.Duration(len(q.samples))
}

func (q *pcmQueue) pop() (f frame, err error) {
	if q.split && isShifted(q.peek(2*len(q.samples))) {
		q.skipByte()
	}
	data := q.next(min(q.size()&^1, 2*len(q.samples)))
	if len(data) > 0 {
		q.active = time.Now()
	}
	for i := range len(data) / 2 {
		q.samples[i] = float32(sampleAt(data, i)) / 32768
	}
	clear(q.samples[len(data)/2:])
	f = frame{duration: framePeriod, audio: q.durationOf(len(data)), bytes: len(data) + q.skipped, loud: isLoud(q.samples), level: level(q.samples)}
	q.skipped = 0
	q.encoder.Economize(crowded())
	f.packet, err = q.encoder.Encode(q.converter.convert(q.samples))
	return f, err
}

// opusQueue keeps each packet behind its length.
type opusQueue struct {
	buffer
	decoder *sound.Decoder // only measures the level
	queued  time.Duration
}

func opusDuration(packet []byte) time.Duration {
	return time.Duration(opus.PacketDuration2(packet)) * time.Second / sound.Rate
}

func (q *opusQueue) push(data []byte) error {
	if d := opusDuration(data); len(data) > maxPacket || d <= 0 || d > 120*time.Millisecond || bytes.HasPrefix(data, []byte("OggS")) {
		return invalid("trackData: expected one Opus packet of at most %d bytes, without a container", maxPacket)
	}
	q.write(binary.BigEndian.AppendUint16(nil, uint16(len(data))))
	q.write(data)
	q.queued += opusDuration(data)
	return nil
}

func (q *opusQueue) ready() bool { return q.size() > 0 }

func (q *opusQueue) duration() time.Duration { return q.queued }

func (q *opusQueue) clear() {
	q.buffer.clear()
	q.queued = 0
}

func (q *opusQueue) pop() (frame, error) {
	if !q.ready() {
		return frame{packet: []byte(sound.SilentPacket), duration: framePeriod, level: silentLevel}, nil
	}
	packet := q.next(int(binary.BigEndian.Uint16(q.next(2))))
	pcm, _ := q.decoder.Decode(packet) // subscribers conceal a damaged packet
	d := opusDuration(packet)
	q.queued -= d
	return frame{packet: packet, duration: d, audio: d, bytes: len(packet), loud: isLoud(pcm), level: level(pcm)}, nil
}
