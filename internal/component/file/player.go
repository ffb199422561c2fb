package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/sfu"
)

const (
	// minFrameGap keeps timestamps distinct, and a file from flooding the room. Frames that an edit
	// list hides are sent at this distance, because later frames refer to them.
	minFrameGap = time.Second / maxRate
	// maxLag is how far a transcoder may fall behind before that is a problem.
	maxLag = 2 * time.Second
	// partTranscoder has the problems of waiting for a transcoder and of a slow one.
	partTranscoder = "transcoder"
)

var errLag = errors.New("ffmpeg transcodes the file more slowly than it plays: convert it in advance, or add CPU")

// player publishes frames in real time. All times count from its start, so errors do not add up,
// and video and audio share that timeline across repetitions of the file.
type player struct {
	seat     *component.Seat
	plan     *plan
	problems *component.Problems

	transcoding  bool
	video, audio output
	writeVideo   videoWriter
	converter    audioConverter

	begun    time.Time
	nodeTime int64         // begun on the clock of Seat.Now
	frames   int           // of this repetition
	origin   time.Duration // the time in the file at which it starts
	offset   time.Duration // the start of this repetition
	videoAt  time.Duration // of the previous frame
	videoEnd time.Duration
	skip     time.Duration // of this repetition, which earlier runs have played
	played   time.Duration // of this repetition, after skip
	saveDue  time.Duration
	reported bool // a frame that browsers cannot play
}

// output is a published track.
type output struct {
	feed     *sfu.Feed
	rate     int64
	base     uint32 // the first timestamp
	clockDue time.Duration
}

// newOutput starts at a random timestamp (RFC 3550 §5.1). A recording relies on that to distinguish
// the runs of a track before and after a move.
func newOutput(rate int64) output { return output{rate: rate, base: rand.Uint32N(1 << 31)} }

func newPlayer(s *component.Seat, p *plan, problems *component.Problems) (*player, error) {
	pl := &player{
		seat: s, plan: p, problems: problems, transcoding: p.obstacles() != "",
		video: newOutput(videoRate), audio: newOutput(opusRate), videoAt: -minFrameGap,
	}
	var err error
	if p.video != nil {
		if pl.video.feed, err = s.Publish(videoConfig(p.videoCodec())); err != nil {
			return nil, err
		}
		if pl.writeVideo, err = newVideoWriter(p.videoCodec(), pl.video.feed, problems, pl); err != nil {
			return nil, err
		}
	}
	if p.audio != nil {
		pl.audio.feed, err = s.Publish(sfu.TrackConfig{Kind: sfu.Audio, Codec: "opus", ClockRate: opusRate})
	}
	return pl, err
}

func (p *player) skipped(err error) {
	p.problems.Report("file", fmt.Errorf("part of the file is skipped: %w", err))
}

func (p *player) unplayable(obstacle string) {
	if !p.reported {
		p.reported = true
		p.problems.Report("video", errors.New(p.plan.withVideoObstacle(obstacle).advice("later in the file, "+obstacle)))
	}
}

// play publishes what read finds, and returns when the last frame is over. played is false if
// that took no time, so that repeating it would spin.
func (p *player) play(ctx context.Context, read func(from time.Duration, out sink) error) (played bool, err error) {
	for {
		p.frames, p.converter = 0, audioConverter{}
		err = read(p.skip, sink{skipped: p.skipped, frame: func(f frame) error { return p.take(ctx, f) }})
		if !errors.Is(err, ffmpeg.ErrStuck) {
			break
		}
		p.seat.Log().Warn("restarting the transcoder of a file", "reason", err)
		p.problems.Report(partTranscoder, err)
		p.skip, p.played = p.skip+p.played, 0
	}
	if p.skip > 0 && p.frames == 0 && ctx.Err() == nil { // the earlier run had reached the end
		p.skip = 0
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if err := p.sendAudio(ctx, math.MaxInt64); err != nil {
		return false, err
	}
	end := max(p.videoEnd, p.offset+p.converter.end)
	played, p.offset = end > p.offset, end
	if err = p.wait(ctx, end); err == nil {
		p.skip, p.played = 0, 0
	}
	return played, err
}

func (p *player) take(ctx context.Context, f frame) error {
	if p.frames++; p.frames == 1 {
		p.start(f)
	}
	f.at -= p.origin
	if !f.track.video {
		if err := p.converter.add(f); err != nil {
			p.skipped(err)
		}
		return p.sendAudio(ctx, f.at)
	}
	if err := p.sendAudio(ctx, f.at); err != nil {
		return err
	}
	at := max(p.offset+max(f.at, 0), p.videoAt+minFrameGap)
	p.videoAt, p.videoEnd = at, at+time.Duration(float64(time.Second)/cmp.Or(p.plan.video.rate, defaultRate))
	timestamp, err := p.due(ctx, &p.video, at)
	if err != nil {
		return err
	}
	p.played = max(p.played, f.at)
	return p.writeVideo(f, timestamp)
}

// start takes the first frame of a repetition.
func (p *player) start(f frame) {
	p.origin = max(f.at, 0)
	switch {
	case p.begun.IsZero():
		p.begun, p.nodeTime = time.Now(), p.seat.Now()
	case p.transcoding: // the start of the next process is a gap, not something to catch up on
		p.offset = max(p.offset, time.Since(p.begun))
	}
}

// sendAudio publishes the converted packets up to a time of this repetition.
func (p *player) sendAudio(ctx context.Context, until time.Duration) error {
	for c := &p.converter; len(c.packets) > 0 && c.packets[0].at <= until; c.packets = c.packets[1:] {
		timestamp, err := p.due(ctx, &p.audio, p.offset+c.packets[0].at)
		if err != nil {
			return err
		}
		if err := p.audio.feed.Write(c.packets[0].data, timestamp, false); err != nil {
			return err
		}
		p.played = max(p.played, c.packets[0].at+duration(opus.PacketDuration2(c.packets[0].data), opusRate))
	}
	return ctx.Err()
}

// due waits for a time and returns its RTP timestamp. Sender reports map the timestamps of both
// tracks to the same clock, by which subscribers synchronize them.
func (p *player) due(ctx context.Context, o *output, at time.Duration) (uint32, error) {
	if err := p.wait(ctx, at); err != nil {
		return 0, err
	}
	timestamp := o.base + uint32(ticks(at, o.rate))
	if at >= p.saveDue {
		p.saveDue = at + time.Second
		p.save()
	}
	if at < o.clockDue {
		return timestamp, nil
	}
	o.clockDue = at + time.Second
	o.feed.SetSampled(timestamp, p.nodeTime+int64(at))
	if p.transcoding && time.Since(p.begun)-at > maxLag {
		p.problems.Report(partTranscoder, errLag)
	} else {
		p.problems.Report(partTranscoder, nil)
	}
	return timestamp, nil
}

func (p *player) wait(ctx context.Context, at time.Duration) error {
	run.Sleep(ctx, time.Until(p.begun.Add(at)))
	return ctx.Err()
}
