package mp4

import (
	"bytes"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
)

// AudioSegmenter is a Segmenter for a stream without video. Each segment is one chunk, and ends with
// the unit that is nearest to a multiple of Duration.
type AudioSegmenter struct {
	Emit             func(Chunk)
	Audio            codecs.Codec
	AudioName        string
	Duration, Offset time.Duration // see Segmenter
	Silence          []byte        // likewise
	SilenceFrames    int

	zero       int64          // the time of the first unit
	units      []*fmp4.Sample // of the current segment
	start, end int64          // of the units, in samples
	sequence   uint32
}

func toSamples(d time.Duration) int64 { return d.Microseconds() * audioRate / 1_000_000 }

// AddAudio takes an encoded unit of so many samples per channel. A gap before it becomes silence.
func (s *AudioSegmenter) AddAudio(unit []byte, frames int, sampled int64) error {
	if s.end == 0 {
		s.zero = sampled
	}

	for due := toSamples(time.Duration(sampled - s.zero)); s.SilenceFrames > 0 && s.end+int64(s.SilenceFrames) <= due; {
		if err := s.add(s.Silence, s.SilenceFrames); err != nil {
			return err
		}
	}
	return s.add(unit, frames)
}

func (s *AudioSegmenter) add(unit []byte, frames int) error {
	s.units = append(s.units, &fmp4.Sample{Duration: uint32(frames), Payload: bytes.Clone(unit)})
	s.end += int64(frames)

	if s.end+int64(frames)/2 < int64(s.sequence+1)*toSamples(s.Duration) {
		return nil
	}
	return s.Drain()
}

// Drain ends the current segment.
func (s *AudioSegmenter) Drain() error {
	if len(s.units) == 0 {
		return nil
	}
	c := Chunk{Duration: float64(s.end-s.start) / audioRate, At: s.zero + s.start*1000/(audioRate/1000)*1000, Independent: true, EndsSegment: true}

	if s.sequence == 0 {
		header, err := audioInit(s.Audio)
		if err != nil {
			return err
		}
		c.Header = &Header{Data: header, Codecs: s.AudioName}
	}

	part := fmp4.Part{SequenceNumber: s.sequence, Tracks: []*fmp4.PartTrack{{ID: 1, BaseTime: uint64(s.start + toSamples(s.Offset)), Samples: s.units}}}
	data, err := Marshal("fragment", part.Marshal)
	if err != nil {
		return err
	}
	c.Data = data

	s.units, s.start = nil, s.end
	s.sequence++
	s.Emit(c)
	return nil
}
