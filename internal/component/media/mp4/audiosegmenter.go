package mp4

import (
	"bytes"
	"fmt"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
)

// AudioSegmenter is a Segmenter for a stream without video. Each segment is one chunk, and ends with
// the unit that is nearest to a multiple of Duration.
type AudioSegmenter struct {
	Emit             func(Chunk)
	Audio            codecs.Codec
	AudioName        string
	Duration, Offset time.Duration // see Segmenter

	units      []*fmp4.Sample // of the current segment
	at         int64          // its start, on the clock of the input
	start, end int64          // of the units, in samples
	sequence   uint32
}

func toSamples(d time.Duration) int64 { return d.Microseconds() * audioRate / 1_000_000 }

// AddAudio takes an encoded unit of so many samples per channel.
func (s *AudioSegmenter) AddAudio(unit []byte, frames int, sampled int64) error {
	if len(s.units) == 0 {
		s.at = sampled
	}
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
	c := Chunk{Duration: float64(s.end-s.start) / audioRate, At: s.at, Independent: true, EndsSegment: true}

	if s.sequence == 0 {
		var header seekablebuffer.Buffer
		tracks := []*fmp4.InitTrack{{ID: 1, TimeScale: audioRate, Codec: s.Audio}}
		if err := (fmp4.Init{Tracks: tracks}).Marshal(&header); err != nil {
			return fmt.Errorf("init segment: %w", err)
		}
		c.Header = &Header{Data: header.Bytes(), Codecs: s.AudioName}
	}

	var data seekablebuffer.Buffer
	part := fmp4.Part{SequenceNumber: s.sequence, Tracks: []*fmp4.PartTrack{{ID: 1, BaseTime: uint64(s.start + toSamples(s.Offset)), Samples: s.units}}}
	if err := part.Marshal(&data); err != nil {
		return fmt.Errorf("fragment: %w", err)
	}
	c.Data = data.Bytes()

	s.units, s.start = nil, s.end
	s.sequence++
	s.Emit(c)
	return nil
}
