package segments

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

const (
	// composeAdvance lets a segment leave within a second of its end, while no video is late.
	composeAdvance = 700 * time.Millisecond
	// spliceTime is how long every frame is a keyframe after a move, so that the run can begin at any of them.
	spliceTime = component.MaxOverlap + time.Second
	// shortestFirst is the least duration of a run's first segment. A shorter one is added to the second.
	shortestFirst = 300 * time.Millisecond
)

// sample is a video frame, or else a unit of audio with the number of its samples.
type sample struct {
	at     int64
	video  [][]byte
	audio  []byte
	frames int
}

func (s sample) size() int { return component.Frame{Data: s.audio, NALs: s.video}.Size() }

type segmenter interface {
	AddAudio(unit []byte, frames int, sampled int64) error
	Drain() error
}

// splicer holds the first samples of a run until it is known where the previous run has ended,
// and begins its segmenter there. A move then neither repeats nor omits media.
type splicer struct {
	audioOnly bool
	duration  time.Duration // of segments
	ready     func()        // is called once there is a sample to begin with
	overflow  func()        // is called when a sample that it could begin with is dropped
	template  mp4.Segmenter

	mu    sync.Mutex
	held  []sample
	bytes int   // of held
	first int64 // the first such sample, from which the encoder counts segments; 0: there was none
	from  int64
	// begin learns of the first sample, and returns its timestamp; nil: the samples are held.
	begin     func(first sample) time.Duration
	segmenter segmenter
}

func (p *splicer) canBeginWith(s sample) bool { return p.audioOnly || h264.IsRandomAccess(s.video) }

// open lets the segments begin, at a time or soon after it. They do so at once if they can, because collected
// segments of another run would otherwise take the time of the held samples.
func (p *splicer) open(from int64, begin func(first sample) time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.from, p.begin = from, begin
	return p.start()
}

func (p *splicer) add(s sample) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.segmenter != nil {
		return p.pass(s)
	}

	if p.first == 0 && p.canBeginWith(s) {
		p.first = s.at
		p.ready()
	}

	p.held, p.bytes = append(p.held, s), p.bytes+s.size()
	for p.bytes > spool.MaxQueued {
		if p.canBeginWith(p.held[0]) {
			p.overflow()
		}
		p.bytes -= p.held[0].size()
		p.held = slices.Delete(p.held, 0, 1)
	}
	return p.start()
}

// start passes the held samples on, if it can. p.mu is held.
func (p *splicer) start() error {
	from := min(p.from, p.first+int64(spliceTime-100*time.Millisecond))
	i := slices.IndexFunc(p.held, func(s sample) bool { return s.at >= from && p.canBeginWith(s) })
	if p.begin == nil || i < 0 {
		return nil
	}

	first, m := p.held[i], p.template
	m.Duration, m.Offset = p.duration, p.begin(first)
	if rest := p.duration - time.Duration(first.at-p.first)%p.duration; rest >= shortestFirst {
		m.First = rest
	}
	p.segmenter = &m
	if p.audioOnly {
		p.segmenter = &mp4.AudioSegmenter{
			Emit: m.Emit, Audio: m.Audio, AudioName: m.AudioName, Duration: m.Duration, Offset: m.Offset, Silence: m.Silence, SilenceFrames: m.SilenceFrames,
		}
	}

	err := p.pass(first)
	for j, s := range p.held {
		if err == nil && j != i && s.at >= first.at {
			err = p.pass(s)
		}
	}
	p.held = nil
	return err
}

func (p *splicer) pass(s sample) error {
	if video, ok := p.segmenter.(*mp4.Segmenter); ok && s.video != nil {
		_, err := video.AddVideo(s.video, s.at)
		return err
	}
	return p.segmenter.AddAudio(s.audio, s.frames, s.at)
}

// drain emits what is left as complete segments.
func (p *splicer) drain() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.segmenter == nil {
		if err := p.start(); err != nil || p.segmenter == nil {
			return err
		}
	}
	return p.segmenter.Drain()
}

// mux gives the composed video and the mixed audio to a splicer, until ctx is done and both have ended.
func (k Kind) mux(ctx context.Context, s *component.Seat, o component.Encoding, problems *component.Problems, p *splicer) error {
	mix, err := roommix.NewEncoded(o, false)
	if err != nil {
		return err
	}
	p.template.Audio, p.template.AudioName = mix.Codec(), sound.PlayerCodec
	if p.template.Silence, p.template.SilenceFrames, err = roommix.EncodeSilence(); err != nil {
		return err
	}

	awaitAudio := component.GoAwaited(s, "mixer", func() error {
		var mixedAt time.Time
		return mix.Run(ctx, s, roommix.Broadcast(roommix.Batched), func(unit []byte, at int64, d time.Duration) error {
			if !mixedAt.IsZero() {
				s.NoteStandstill(mixedAt, time.Since(mixedAt))
			}
			mixedAt = time.Now()

			return p.add(sample{at: at, audio: unit, frames: roommix.FramesIn(d)})
		})
	})
	defer awaitAudio()
	if p.audioOnly {
		return nil
	}

	format := roomvideo.FormatOf(o)
	format.Segment = p.duration
	if s.Overlapping() {
		format.KeyFramesFor = spliceTime
	}
	defer component.GoAwaited(s, "video", func() error {
		return roomvideo.Run(ctx, s, roomvideo.Options{
			Problems: problems, FFmpeg: k.FFmpeg, Load: k.Load, Format: format,
			ConstantSize: true, Live: true, Placeholders: true, Advance: composeAdvance, StallWait: roomvideo.Delay,
			Emit: func(unit [][]byte, at int64) (bool, error) {
				err := p.add(sample{at: at, video: unit})
				crashIfFatal(s, err)
				return false, err
			},
		})
	})()
	return nil
}

// crashIfFatal lets a run outlive a damaged frame.
func crashIfFatal(s *component.Seat, err error) {
	if err != nil && !errors.Is(err, mp4.ErrDamaged) {
		s.Crash(err)
	}
}
