package mp4

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
)

// Chunk is a fragment of a stream: a partial segment of Low-Latency HLS.
type Chunk struct {
	Data        []byte
	Duration    float64 // seconds
	At          int64   // its start, on the clock of the input
	Independent bool    // it starts with a keyframe
	Header      *Header // a new init segment; only on the first chunk of a segment
	EndsSegment bool
	EndsStream  bool
	BeforeShort bool // the next chunk ends the segment and may be short, so players must learn of both at once
}

// Segmenter cuts H.264 and audio into chunks and segments that meet the limits of HLS at any
// frame rate. One goroutine at a time uses it. Times are monotonic nanoseconds.
//
// Audio must arrive continuously, because it is the segmenter's clock. Video may be early, late
// or absent: a chunk waits for it, and then repeats the previous frame.
type Segmenter struct {
	Emit      func(Chunk)
	Audio     codecs.Codec
	AudioName string // as in RFC 6381
	// Silence is an audio unit that fills gaps, and SilenceFrames the number of its samples.
	Silence       []byte
	SilenceFrames int
	// Lead is how much audio is kept from before the first keyframe. That frame is shown meanwhile.
	Lead time.Duration
	// Startup is how much of the stream has short segments, about four of them.
	Startup time.Duration
	// Parts says that players load single chunks. A segment's last chunk is then short only after one with BeforeShort.
	Parts bool
	// Duration is the intended length of segments, which no player loads in chunks; 0: it varies, up to TargetDuration.
	// First is that of the first one, if it differs.
	Duration, First time.Duration
	// Offset is added to the timestamps, so that they continue those of an earlier Segmenter.
	Offset time.Duration

	sets    H264
	used    []byte // parameter sets of the newest init segment
	damaged error  // why frames are dropped until the next valid keyframe
	held    []heldAudio
	begun   bool
	closed  bool  // to input
	final   bool  // the last chunk ends the stream
	zero    int64 // when the stream began

	frames     []frame // that are in no chunk yet
	lastAt     ticks   // of the newest frame
	interval   ticks   // between the two newest frames
	keyframeAt ticks   // of the newest keyframe

	audio    []*fmp4.Sample // that is in no chunk yet
	audioAt  int64          // start of that, in samples
	audioEnd int64

	cutter
}

// ticks is a time in the stream, or a duration, at videoRate.
type ticks int64

const millisecond ticks = videoRate / 1000

// toTicks converts in steps that do not overflow after days.
func toTicks(ns int64) ticks { return ticks(ns / 1000 * videoRate / 1_000_000) }

// frame is a video frame of the source.
type frame struct {
	unit     [][]byte
	at       ticks
	keyframe bool
	gop      ticks   // time since the previous keyframe
	header   *Header // if its parameter sets are new
}

// maxEarly is how far video may be ahead of audio. A frame beyond it has a wrong timestamp, and
// would hold up all later ones.
const maxEarly = 20_000 * millisecond

// Begun reports whether the first keyframe has arrived.
func (s *Segmenter) Begun() bool { return s.begun }

// AddVideo takes the next access unit, which it keeps, and reports whether a keyframe is due.
// After ErrDamaged the segmenter stays usable, and drops frames until a valid keyframe.
func (s *Segmenter) AddVideo(unit [][]byte, sampled int64) (due bool, err error) {
	var f frame
	if f.unit, f.keyframe = s.sets.Split(unit); len(f.unit) == 0 || s.closed {
		return false, nil
	}
	f.unit = append(s.inBand(unit, f.keyframe), f.unit...)
	if f.keyframe {
		s.damaged = nil
		if sets := slices.Concat(s.sets.sps, s.sets.pps); !s.begun || !bytes.Equal(s.used, sets) {
			if f.header, err = newHeader(&s.sets, s.Audio, s.AudioName); err != nil {
				s.damaged = fmt.Errorf("%w: %w", ErrDamaged, err)
			} else {
				s.used = sets
			}
		}
	}
	if s.rewound = s.rewound && !f.keyframe; s.damaged != nil || s.rewound || (!s.begun && !f.keyframe) {
		return true, s.damaged
	}
	if !s.begun {
		s.begin(f, sampled)
		err = s.cut()
		s.delay = 0 // the lead was not late
		return false, err
	}
	s.queue(f, toTicks(sampled-s.zero))
	if err := s.cut(); err != nil {
		return false, err
	}
	return s.keyframeDue(), nil
}

// inBand returns the parameter sets that precede the slices of an access unit. Keyframes have them
// because ffmpeg, and players built on it, ignore every init segment but the first.
func (s *Segmenter) inBand(unit [][]byte, keyframe bool) (sets [][]byte) {
	for _, nal := range unit {
		if len(nal) > 0 && h264.NALUType(nal[0]&0x1f) == h264.NALUTypePPS {
			sets = append(sets, nal)
		}
	}
	switch {
	case !keyframe:
		return sets
	case sets == nil:
		return [][]byte{s.sets.sps, s.sets.pps}
	}
	return slices.Insert(sets, 0, s.sets.sps)
}

// queue adds a frame. One whose chunk has left is shown as soon as possible, because later frames
// depend on it.
func (s *Segmenter) queue(f frame, at ticks) {
	if at > s.now()+maxEarly {
		at = s.now()
	}
	if at <= s.chunkAt {
		s.overtime = min(max(s.overtime, s.now()-at+chunkMost-maxDelay), maxOvertime)
		at = s.chunkAt + usualFrame
	}
	if f.header != nil { // it must start a segment
		at = max(at, s.earliestEnd)
	}
	f.at = max(at, s.lastAt+1)
	s.lastAt, s.interval = f.at, f.at-s.lastAt
	if f.keyframe {
		f.gop, s.keyframeAt = f.at-s.keyframeAt, f.at
	}
	s.frames = append(s.frames, f)
}

// AddAudio takes an encoded unit of so many samples per channel.
func (s *Segmenter) AddAudio(unit []byte, frames int, sampled int64) error {
	switch {
	case s.closed || frames <= 0:
		return nil
	case !s.begun:
		s.held = append(s.held, heldAudio{bytes.Clone(unit), frames, sampled})
		s.trimHeld(sampled)
		return nil
	}
	s.queueAudio(bytes.Clone(unit), frames, sampled)
	return s.cut()
}

// queueAudio keeps the audio track contiguous, and within one unit of its timestamps.
func (s *Segmenter) queueAudio(unit []byte, frames int, sampled int64) {
	at, before := (sampled-s.zero)/1000*audioRate/1_000_000, s.now()
	if at < s.audioEnd-int64(frames)*3/4 {
		return
	}
	s.padAudio(at - int64(s.SilenceFrames)*3/4)
	if s.now()-before > stallGrace {
		s.waitUntil = s.now() + stallGrace
	}
	s.audio, s.audioEnd = append(s.audio, &fmp4.Sample{Duration: uint32(frames), Payload: unit}), s.audioEnd+int64(frames)
}

// padAudio adds silence until the track reaches a sample.
func (s *Segmenter) padAudio(until int64) {
	for ; s.audioEnd < until; s.audioEnd += int64(s.SilenceFrames) {
		s.audio = append(s.audio, &fmp4.Sample{Duration: uint32(s.SilenceFrames), Payload: s.Silence})
	}
}

// now is the end of the audio.
func (s *Segmenter) now() ticks { return ticks(s.audioEnd * videoRate / audioRate) }

// Drain ends the input, and emits what is left as complete segments. Close then adds a short one
// that repeats the last frame.
func (s *Segmenter) Drain() error {
	if s.closed = true; !s.begun || s.final {
		return nil
	}
	return s.flush()
}

// Close emits what is left. The last chunk has EndsStream.
func (s *Segmenter) Close() error {
	if s.closed = true; !s.begun || s.final {
		return nil
	}
	s.final = true
	return s.flush()
}

func (s *Segmenter) flush() error {
	s.end = max(s.now(), s.lastAt+min(max(s.interval, usualFrame), minChunk), s.chunkAt+minChunk, s.earliestEnd)
	s.padAudio(int64(s.end)*audioRate/videoRate + 1)
	return s.cut()
}

// videoSample converts an access unit.
func videoSample(unit [][]byte, duration ticks) (*fmp4.Sample, error) {
	payload, err := h264.AVCC(unit).Marshal()
	if err != nil {
		return nil, fmt.Errorf("H.264: %w", err)
	}
	keyframe := slices.ContainsFunc(unit, func(nal []byte) bool { return h264.NALUType(nal[0]&0x1f) == h264.NALUTypeIDR })
	return &fmp4.Sample{Duration: uint32(duration), IsNonSyncSample: !keyframe, Payload: payload}, nil
}
