// Package mp4 cuts H264 and sound into fragmented MP4 (ISO 14496-12), for players and for
// files that play at once.
package mp4

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component/sound"
)

// Clocks of the two tracks in Hz.
const (
	videoRate = 90000
	soundRate = sound.Rate
)

// Lengths of what the stream is cut into, in ticks of the picture. A segment ends with the
// first key frame after segmentLeast; without one it ends at segmentMost, because
// EXT-X-TARGETDURATION must not change (RFC 8216 §4.3.3.1).
const (
	segmentLeast = videoRate * 59 / 10
	segmentMost  = videoRate * 64 / 10
	firstLeast   = videoRate // of the first one: players need a whole segment to begin
)

// A part ends with the first picture after partLeast. Where pictures are rare, it ends
// without one at partMost: what it then has of sound is not held up.
const (
	partLeast = videoRate * 45 / 100
	partMost  = videoRate * 54 / 100
)

const (
	videoTrack = 1
	soundTrack = 2
)

// Sink takes what a Muxer makes.
type Sink interface {
	// Begin begins a segment. h is a new init segment, nil: that of the last one goes on.
	// After a discontinuity, the picture has other parameters.
	Begin(h *Header, discontinuity bool)
	Part(Part)
	End() // of the segment
}

// Header is an init segment.
type Header struct {
	Data          []byte
	Width, Height int    // 0: there is no picture
	Codecs        string // as in RFC 6381
}

// Part is a piece of a segment.
type Part struct {
	Data        []byte
	Duration    float64 // seconds
	Independent bool    // begins with a key frame
}

// Muxer cuts picture and sound into parts and segments. One goroutine at a time uses it.
// Times are monotonic nanoseconds.
type Muxer struct {
	Sink      Sink
	Sound     codecs.Codec // nil: there is none
	SoundName string       // as in RFC 6381
	NoPicture bool

	begun    bool
	over     bool
	zero     int64 // when the stream began
	sps, pps []byte
	used     []byte // parameter sets of the newest init segment

	pending    *fmp4.Sample // its duration is known with the next picture
	pendingAt  uint64
	pictures   []*fmp4.Sample
	picturesAt uint64 // of the first
	partAt     uint64
	segmentAt  uint64
	least      uint64 // length of the segment
	keyFrame   bool   // the part begins with one
	sequence   uint32

	sounds    []*fmp4.Sample
	soundsAt  uint64 // of the first
	soundNext uint64
}

// AddPicture takes the next access unit. It reports whether a key frame is due.
func (m *Muxer) AddPicture(unit [][]byte, sampled int64) (due bool, err error) {
	payload, keyFrame := m.sort(unit)
	if len(payload) == 0 || m.over {
		return false, nil
	}
	if !m.begun {
		if !keyFrame || m.sps == nil || m.pps == nil {
			return true, nil
		}
		m.begun, m.zero = true, sampled
		if err := m.open(0, false); err != nil {
			return false, err
		}
	}
	at := uint64(max(0, sampled-m.zero)) * videoRate / uint64(time.Second)
	if m.pending != nil {
		at = max(at, m.pendingAt+1)
		if err := m.cut(at, keyFrame); err != nil {
			return false, err
		}
	}
	if keyFrame { // ffmpeg, and players built on it, ignore every init segment but the first
		payload = append([][]byte{m.sps, m.pps}, payload...)
	}
	body, err := h264.AVCC(payload).Marshal()
	if err != nil {
		return false, fmt.Errorf("H264: %w", err)
	}
	m.pending, m.pendingAt = &fmp4.Sample{IsNonSyncSample: !keyFrame, Payload: body}, at
	return at-m.segmentAt >= m.least, nil
}

// sort returns the slices of an access unit, and remembers its parameter sets.
func (m *Muxer) sort(unit [][]byte) (payload [][]byte, keyFrame bool) {
	for _, nal := range unit {
		if len(nal) == 0 {
			continue
		}
		switch h264.NALUType(nal[0] & 0x1f) {
		case h264.NALUTypeSPS:
			m.sps = bytes.Clone(nal)
		case h264.NALUTypePPS:
			m.pps = bytes.Clone(nal)
		case h264.NALUTypeAccessUnitDelimiter, h264.NALUTypeSEI, h264.NALUTypeFillerData:
		case h264.NALUTypeIDR:
			keyFrame = true
			payload = append(payload, nal)
		default:
			payload = append(payload, nal)
		}
	}
	return payload, keyFrame
}

// cut ends the pending picture where the next one begins, and the part or segment if it is
// time.
func (m *Muxer) cut(at uint64, keyFrame bool) error {
	m.complete(at)
	age := at - m.segmentAt
	renewed := keyFrame && !bytes.Equal(m.used, bytes.Join([][]byte{m.sps, m.pps}, nil))
	switch {
	case renewed, keyFrame && age >= m.least, age >= segmentMost:
		if err := m.endPart(at); err != nil {
			return err
		}
		m.Sink.End()
		return m.open(at, renewed)
	case at >= m.partAt+partLeast:
		return m.endPart(at)
	}
	return nil
}

// complete gives the pending picture its duration.
func (m *Muxer) complete(at uint64) {
	if len(m.pictures) == 0 {
		m.picturesAt, m.keyFrame = m.pendingAt, !m.pending.IsNonSyncSample
	}
	m.pending.Duration = uint32(at - m.pendingAt)
	m.pictures, m.pending = append(m.pictures, m.pending), nil
}

// open begins a segment, with an init segment if the picture has new parameters.
func (m *Muxer) open(at uint64, renewed bool) error {
	m.segmentAt, m.partAt = at, max(at, m.partAt)
	if m.least = segmentLeast; m.used == nil {
		m.least = firstLeast
	}
	if !renewed && m.used != nil {
		m.Sink.Begin(nil, false)
		return nil
	}
	m.used = append([]byte{}, bytes.Join([][]byte{m.sps, m.pps}, nil)...)
	h := &Header{}
	var tracks []*fmp4.InitTrack
	if !m.NoPicture {
		var sps h264.SPS
		if err := sps.Unmarshal(m.sps); err != nil {
			return fmt.Errorf("parameters of the picture: %w", err)
		}
		h.Width, h.Height, h.Codecs = sps.Width(), sps.Height(), fmt.Sprintf("avc1.%02x%02x%02x", m.sps[1], m.sps[2], m.sps[3])
		tracks = append(tracks, &fmp4.InitTrack{ID: videoTrack, TimeScale: videoRate, Codec: &codecs.H264{SPS: m.sps, PPS: m.pps}})
	}
	if m.Sound != nil {
		h.Codecs = strings.TrimPrefix(h.Codecs+","+m.SoundName, ",")
		tracks = append(tracks, &fmp4.InitTrack{ID: soundTrack, TimeScale: soundRate, Codec: m.Sound})
	}
	var b seekablebuffer.Buffer
	if err := (fmp4.Init{Tracks: tracks}).Marshal(&b); err != nil {
		return fmt.Errorf("init segment: %w", err)
	}
	h.Data = b.Bytes()
	m.Sink.Begin(h, renewed)
	return nil
}

// AddSound takes encoded sound of so many frames (samples of each channel).
func (m *Muxer) AddSound(unit []byte, frames int, sampled int64) error {
	if m.over {
		return nil
	}
	if !m.begun {
		if !m.NoPicture {
			return nil
		}
		m.begun, m.zero = true, sampled
		if err := m.open(0, false); err != nil {
			return err
		}
	}
	ticks := (sampled - m.zero) / 1000 * soundRate / int64(time.Second/1000)
	if ticks < 0 {
		return nil
	}
	if gap := ticks - int64(m.soundNext); m.soundNext == 0 || gap > soundRate/10 { // the first, or after a pause
		if last := len(m.sounds) - 1; last >= 0 {
			m.sounds[last].Duration += uint32(gap)
		}
		m.soundNext = uint64(ticks)
	}
	if len(m.sounds) == 0 {
		m.soundsAt = m.soundNext
	}
	m.sounds = append(m.sounds, &fmp4.Sample{Duration: uint32(frames), Payload: bytes.Clone(unit)})
	m.soundNext += uint64(frames)
	if now := m.soundNext * videoRate / soundRate; now >= m.partAt+partMost {
		return m.endPart(now)
	}
	return nil
}

// endPart hands the pictures on that are complete, and the sound that has come.
func (m *Muxer) endPart(at uint64) error {
	at = max(at, m.partAt)
	if len(m.pictures)+len(m.sounds) == 0 {
		return nil
	}
	p := fmp4.Part{SequenceNumber: m.sequence}
	if len(m.pictures) > 0 {
		p.Tracks = append(p.Tracks, &fmp4.PartTrack{ID: videoTrack, BaseTime: m.picturesAt, Samples: m.pictures})
	}
	if len(m.sounds) > 0 {
		p.Tracks = append(p.Tracks, &fmp4.PartTrack{ID: soundTrack, BaseTime: m.soundsAt, Samples: m.sounds})
	}
	var b seekablebuffer.Buffer
	if err := p.Marshal(&b); err != nil {
		return fmt.Errorf("part: %w", err)
	}
	m.Sink.Part(Part{Data: b.Bytes(), Duration: float64(at-m.partAt) / videoRate, Independent: m.keyFrame || m.NoPicture})
	m.sequence++
	m.pictures, m.sounds, m.partAt, m.keyFrame = nil, nil, at, false
	return nil
}

// Close hands on what is left.
func (m *Muxer) Close() error {
	if m.over || !m.begun {
		return nil
	}
	m.over = true
	at := max(m.partAt, m.soundNext*videoRate/soundRate)
	if m.pending != nil {
		at = m.pendingAt + videoRate/30
		m.complete(at)
	}
	if err := m.endPart(at); err != nil {
		return err
	}
	m.Sink.End()
	return nil
}
