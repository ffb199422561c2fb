package recording

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/sfu"
)

const (
	composedStem = "composed"
	// holdMargin is how much longer than the wait for a publisher samples may be held.
	holdMargin = 5 * time.Second
	// videoEndWait leaves a part of component.Grace for closing the files.
	videoEndWait = 2200 * time.Millisecond
)

var (
	errLastFrames = errors.New("the last frames of the composed video are missing, because ffmpeg did not finish in time")
	errSlowDisk   = errors.New("a part of the composed file is missing, because the disk was too slow")
	errNoVideo    = errors.New("the composed file has audio without video, because ffmpeg delivered no frame")
)

// composed is the file of the whole room: all videos in one, and the mixed audio.
//
// Samples are held until the part's folder exists, and in two more cases. Audio waits for the first video
// frame, which is delayed, so that the file has both from its start. And while the room has no track, everything
// waits for a publisher: if the recording gives up, the file ends when the last one left.
type composed struct {
	*mediaFile
	maxHold int64
	// drawing is not one of the writers: on a busy machine, ffmpeg may take longer to exit than the
	// files can wait.
	drawing *run.Group

	// guarded by mediaFile.mu
	begin            int64 // of the audio; 0: the room has had no track
	emptySince       int64 // 0: it has one now
	hasVideo         bool
	held             []composedSample
	closed           bool
	spliced          bool  // what the previous part has is removed from held
	videoAt, audioAt int64 // of the newest samples
}

// composedSample is a video frame, or else a unit of audio with its duration.
type composedSample struct {
	component.Frame
	duration time.Duration
}

// compose writes the file until ctx is done. Call close after all writers have ended.
func (r *recording) compose(ctx context.Context) (*composed, error) {
	o := r.sequence.options
	mix, err := roommix.NewEncoded(o.Encoding, o.usesOpus())
	if err != nil {
		return nil, err
	}
	file := mediafile.Options{Audio: mix.Codec(), Clock: r.clockAt}
	if o.usesOpus() {
		file.Audio = nil
	}
	c := &composed{mediaFile: newMediaFile(r, composedStem, file), maxHold: int64(o.rejoinWait() + holdMargin)}
	c.unlisted = o.MeetingFile
	c.drawing = run.NewGroup(ctx, composedStem, r.seat.Log()).OwnedBy(r.seat.Crash)
	video := roomvideo.Options{
		Problems: r.problems, FFmpeg: r.sequence.kind.FFmpeg, Load: r.sequence.kind.Load,
		ConstantSize: true, StallWait: roommix.FileDelay, Emit: c.addVideo,
	}
	if o.MeetingFile {
		video.Format, video.Stills, video.Placeholders = roomvideo.FormatOf(o.Encoding), r.stills(), true
		if r.boundary.overlaps { // otherwise the joined file repeats the frames since the last keyframe
			video.Format.KeyFramesFor = component.MaxOverlap + minOverlap
		}
	}
	if o.AudioOnly {
		c.hasVideo, c.videoAt = true, math.MaxInt64
	} else {
		c.drawing.Go("video", func(ctx context.Context) error {
			r.seat.Guard("composed video", func() {
				if err := roomvideo.Run(ctx, r.seat, video); ctx.Err() == nil {
					r.fail(err)
				}
			})
			return nil
		})
	}
	output := roommix.File()
	output.OnPlaced = r.boundary.notePlacement
	r.start(ctx, "composed audio", func() error { return mix.Run(ctx, r.seat, output, c.addAudio) })
	r.start(ctx, "composed beginning", func() error { return c.awaitTrack(ctx) })
	r.start(ctx, "composed flush", func() error { return run.Every(ctx, mediafile.FlushPeriod, c.flush) })
	return c, nil
}

// awaitTrack begins the file with the room's first track. The mix gives its audio only after waiting for that track.
func (c *composed) awaitTrack(ctx context.Context) error {
	if !component.AwaitTrack(ctx, c.recording.seat) {
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteBegin()
	return nil
}

// noteBegin is called with c.mu held.
func (c *composed) noteBegin() {
	c.begin = cmp.Or(c.begin, c.recording.seat.Now()-int64(2*roommix.Delay))
}

func (c *composed) addVideo(unit [][]byte, at int64) (keyFrameDue bool, err error) {
	err = c.add(composedSample{At: at, Key: h264.IsRandomAccess(unit), NALs: unit})
	c.recording.fail(err)
	return false, err
}

func (c *composed) addAudio(unit []byte, at int64, duration time.Duration) error {
	return c.add(composedSample{component.Frame{At: at, Data: unit}, duration})
}

func (c *composed) add(s composedSample) error {
	r := c.recording
	if !r.isOpen() && time.Since(r.clock.opened) > time.Duration(c.maxHold) {
		r.seat.NoteLoss("disk", errSlowDisk)
		r.awaitOpen()
	}

	tracks, _ := r.seat.Tracks()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasVideo = c.hasVideo || s.NALs != nil
	if s.NALs != nil || len(tracks) > 0 {
		c.noteBegin()
	}
	switch {
	case c.closed, c.begin == 0, s.NALs == nil && s.At < c.begin: // after a stall, the mix is further behind
		return nil
	case len(tracks) > 0:
		c.emptySince = 0
	case c.emptySince == 0:
		c.emptySince = s.At
	}
	if s.NALs != nil {
		c.videoAt = s.At
	} else {
		c.audioAt = s.At
	}
	c.held = append(c.held, s)
	if s.At-c.held[0].At > c.maxHold {
		c.hasVideo = true // the audio is not lost to an ffmpeg that fails
		return c.write(math.MaxInt64)
	}
	if !c.hasVideo || min(c.videoAt, c.audioAt) < c.recording.boundary.begin.Load() {
		return nil
	}
	return c.write(cmp.Or(c.emptySince, math.MaxInt64))
}

// write writes the held samples before a time. c.mu is held.
func (c *composed) write(end int64) (err error) {
	if !c.recording.isOpen() {
		return nil
	}

	b := &c.recording.boundary
	if b.overlaps && !c.spliced {
		if b.begin.Load() == 0 {
			return nil
		}
		c.held, c.spliced = samplesFrom(c.held, b.begin.Load()), true
	}
	end = min(end, cmp.Or(b.end.Load(), end))
	c.held = slices.DeleteFunc(c.held, func(s composedSample) bool {
		if s.At < end && err == nil {
			err = c.writeSample(s)
		}
		return s.At < end
	})
	return err
}

// samplesFrom omits the samples before a time, except frames that later ones depend on: see from.
func samplesFrom(samples []composedSample, begin int64) (kept []composedSample) {
	key := 0
	for i, s := range samples {
		if s.Key {
			key = i
		}
		if s.NALs != nil && s.At >= begin {
			break
		}
	}
	for i, s := range samples {
		if s.At >= begin || s.NALs != nil && i >= key {
			s.At = max(s.At, begin)
			kept = append(kept, s)
		}
	}
	return kept
}

// ready reports whether the encoder runs, or there is no composed file.
func (c *composed) ready() bool {
	if c == nil {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hasVideo
}

// complete reports whether the mix has reached the end of the part, or there is no composed file.
// It stops the video without waiting for late audio, because the video may need most of component.Grace to catch up.
func (c *composed) complete() bool {
	if c == nil {
		return true
	}
	end := c.recording.boundary.end.Load()
	if c.recording.seat.Now() < end+int64(roommix.Delay) {
		return false
	}
	c.drawing.Stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.audioAt >= end
}

func (c *composed) writeSample(s composedSample) error {
	c.newest = max(c.newest, s.At)
	if s.NALs != nil {
		if c.video == nil {
			c.video = c.describe(sfu.Video, "H264", 90000, s.At)
		}
		_, err := c.writer.AddVideo("H264", s.Frame)
		return err
	}
	if c.audio == nil {
		encoding := "AAC"
		if strings.EqualFold(sound.PlayerCodec, "opus") {
			encoding = "OPUS"
		}
		c.audio = c.describe(sfu.Audio, encoding, sound.Rate, s.At)
		c.recording.sequence.progress.report(component.Progress{Stage: component.Active, Began: c.audio.Wallclock})
	}
	if err := c.writer.AddAudio(s.At, s.Data, s.duration, false); !errors.Is(err, mediafile.ErrLate) {
		return err
	}
	return nil
}

// describe makes the entry of the report. Its origin is the recording itself.
func (c *composed) describe(kind sfu.Kind, encoding string, clockRate int, at int64) *track {
	seat := c.recording.seat
	return &track{
		Type: string(kind), Encoding: encoding, ClockRate: clockRate, Wallclock: time.Now().UnixNano() - (seat.Now() - at),
		Metadata: map[string]any{"type": composedStem}, Origin: seat.ID(), sampled: at,
	}
}

// close omits what is held from end on, unless that is 0.
func (c *composed) close(ctx context.Context, end int64) error {
	seat, limit := c.recording.seat, videoEndWait
	if stopped := c.recording.boundary.end.Load(); stopped != 0 {
		limit -= time.Duration(seat.Now() - stopped)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	if err := c.drawing.StopAndWait(ctx); err != nil {
		seat.Log().Warn("The last frames of the composed video are missing: ffmpeg did not finish in time", "reason", err)
		seat.NoteLoss("last frames", errLastFrames)
	}
	c.recording.awaitOpen()
	err := c.writeLast(end)
	return cmp.Or(err, c.mediaFile.close())
}

// writeLast writes the frames that are held, and accepts no more.
func (c *composed) writeLast(end int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	err := c.write(cmp.Or(end, math.MaxInt64))
	if c.audio != nil && c.video == nil && !c.recording.sequence.options.AudioOnly {
		c.recording.seat.NoteLoss("no video", errNoVideo)
	}
	return err
}
