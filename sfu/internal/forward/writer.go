package forward

import (
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// ErrPacketSize says that a payload does not fit a packet.
var ErrPacketSize = errors.New("payload does not fit a packet")

// feedPayloadType is of the packets inside the node only: each subscriber gets its own.
const feedPayloadType = 96

// maxFrame is how many packets of a frame are handed on at once.
const maxFrame = 64

// longestSkip is the longest time between keyframes of a source whose video gives way to audio.
const longestSkip = int64(5 * time.Second)

type lastKeyFrame struct {
	timestamp uint32
	at        int64
	regular   bool // it came within longestSkip of the one before
}

// Writer turns payloads into the packets of a track. One goroutine at a time may use it.
type Writer struct {
	track *Track
	parse codec.Parser

	ssrc     uint32
	next     uint64 // extended sequence number
	frame    []*rtp.Packet
	sampler  sampler
	synced   bool  // SetSampled was called
	clockDue int64 // when the track's clock is set again
	tickDue  int64
	level    uint8
	hasLevel bool
	skip     skip
	backlog  backlog
	keyFrame lastKeyFrame
	inFrame  bool // the last packet had no marker
}

// NewWriter returns the only writer of a track.
func NewWriter(t *Track) *Writer {
	f := &Writer{track: t, parse: codec.For(t.config.Codec)}
	f.begin(0)
	return f
}

// clockPeriod is how often subscribers learn which timestamp was sampled when.
const clockPeriod = int64(time.Second)

// Restart says that the next packet is of another stream, whose timestamps begin anew:
// the source has come back. Subscribers go on with its next key frame.
func (f *Writer) Restart() {
	f.flush()
	f.begin(rtp.Epoch(f.next) + 1)
}

func (f *Writer) begin(epoch uint32) {
	f.ssrc = random.Uint32()
	f.next = rtp.InEpoch(1<<16+uint64(f.ssrc&0x7fff), epoch)
	f.sampler, f.synced, f.clockDue = sampler{}, false, 0
}

// Write publishes a packet. Those of a picture are handed on together, with the last one,
// which has the marker (RFC 3551 §4.1). Error: ErrPacketSize.
func (f *Writer) Write(payload []byte, timestamp uint32, marker bool) error {
	socket := f.track.socket
	p, err := socket.Pool().New(rtp.Header{PayloadType: feedPayloadType, Marker: marker, Sequence: uint16(f.next), Timestamp: timestamp, SSRC: f.ssrc}, payload)
	if err != nil {
		return fmt.Errorf("track %s: %d bytes: %w", f.track.id, len(payload), ErrPacketSize)
	}
	p.Extended, p.Arrival, p.Frame = f.next, socket.Now(), f.parse(payload)
	if f.drops(p) {
		p.Release()
		return nil
	}
	if f.next++; f.hasLevel {
		NoteLevel(f.track, f.level, p)
	}
	f.keepTime(timestamp, p.Arrival)
	f.frame = append(f.frame, p)
	if marker || f.track.Kind() == Audio || len(f.frame) == maxFrame {
		f.flush()
	}
	return nil
}

// drops applies the overload rule from the start of a frame on. A dropped packet gets no number, so
// subscribers see no gap. A source with rare keyframes that cannot be asked for one keeps its video.
func (f *Writer) drops(p *rtp.Packet) bool {
	if f.track.Kind() != Video {
		return false
	}
	if p.Frame.KeyFrame && p.Timestamp != f.keyFrame.timestamp {
		f.keyFrame.regular = f.keyFrame.at != 0 && p.Arrival-f.keyFrame.at <= longestSkip
		f.keyFrame.timestamp, f.keyFrame.at = p.Timestamp, p.Arrival
	}
	resumes := f.track.config.KeyFrame != nil || f.keyFrame.regular
	overloaded := resumes && (!f.inFrame || f.skip.active) && f.track.overload.affectsOthers(&f.backlog, p.Arrival)
	f.inFrame = !p.Marker
	return f.skip.drops(f.track.variants[0], p, overloaded)
}

// SetLevel gives the next packets an audio level in -dBov (RFC 6464), by which they compete for the
// audio slots of pools.
func (f *Writer) SetLevel(level uint8) {
	f.level, f.hasLevel = level, true
	f.track.loudness.written.Store(uint32(level) + 1)
}

// FeedLevel is the latest level that the track's Feed was given, if there is one.
func (t *Track) FeedLevel() (level uint8, known bool) {
	written := t.loudness.written.Load()
	return uint8(written - 1), written != 0
}

// flush hands on what there is of a frame.
func (f *Writer) flush() {
	if len(f.frame) == 0 {
		return
	}
	now := f.frame[0].Arrival
	f.track.Write(0, f.frame)
	for i, p := range f.frame {
		p.Release()
		f.frame[i] = nil
	}
	f.frame = f.frame[:0]
	if now >= f.tickDue {
		f.tickDue = now + int64(activityPeriod)
		f.track.Tick(now)
	}
}

// keepTime tells subscribers when media was sampled, so that sound and picture of one
// source stay together.
func (f *Writer) keepTime(timestamp uint32, now int64) {
	if f.synced {
		return
	}
	at := f.sampler.sampled(timestamp, f.track.config.ClockRate, now)
	if now >= f.clockDue {
		f.clockDue = now + clockPeriod
		f.setClock(timestamp, at)
	}
}

// SetSampled says when the media of a timestamp was sampled, in the time of Member.Now. Without
// it, the arrival of packets tells.
func (f *Writer) SetSampled(timestamp uint32, at int64) {
	f.synced = true
	f.setClock(timestamp, at)
}

func (f *Writer) setClock(timestamp uint32, at int64) {
	f.track.variants[0].SetClock(Clock{Timestamp: timestamp, At: at, Epoch: rtp.Epoch(f.next)})
}
