package roomvideo

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

// Layouts beside the default, which is a grid.
const (
	LayoutSpeaker       = "speaker"        // the speaker or a screen below a row of the others
	LayoutSingleSpeaker = "single-speaker" // only the speaker or a screen
)

// Format is that of a composed video. Each zero field has its default.
type Format struct {
	// KeyFramesFor is how long, from the start, every frame is a keyframe.
	KeyFramesFor time.Duration
	// Segment, if set, puts a keyframe at each multiple of it from the first frame on, also after a late one.
	Segment time.Duration
	// ConstantBitrate pads the video to its bitrate, as streaming services require.
	ConstantBitrate bool

	Layout           string
	size             size
	maxRate          int
	bitrate          int // the upper limit, in kbit/s
	keyFrameInterval time.Duration
}

// FormatOf has the default size of 1280x720.
func FormatOf(o component.Encoding) Format {
	return Format{
		Layout: o.Layout, size: size{cmp.Or(o.Width, smallSize().width) &^ 1, cmp.Or(o.Height, smallSize().height) &^ 1},
		maxRate: o.Framerate, bitrate: o.VideoBitrate, keyFrameInterval: o.KeyFrameInterval.Duration(),
	}
}

func (f Format) withDefaults() Format {
	f.size, f.bitrate, f.keyFrameInterval = cmp.Or(f.size, fullSize()), cmp.Or(f.bitrate, 4000), cmp.Or(f.keyFrameInterval, 2*time.Second)
	return f
}

// keyFrameRule is the expression for ffmpeg's option force_key_frames.
func (f Format) keyFrameRule() string {
	const slack = 0.01 // seconds by which a rounded timestamp may be early

	due := fmt.Sprintf("gte(t,prev_forced_t+%f)", f.keyFrameInterval.Seconds()-slack)
	if f.Segment > 0 {
		perSegment := math.Ceil(f.Segment.Seconds() / f.keyFrameInterval.Seconds())
		due = fmt.Sprintf("gt(floor((t+%[1]f)*%[2]g/%[3]f),floor((prev_forced_t+%[1]f)*%[2]g/%[3]f))", slack, perSegment, f.Segment.Seconds())
	}
	return fmt.Sprintf("expr:isnan(prev_forced_t)+%s+lt(t,%f)", due, f.KeyFramesFor.Seconds())
}

// Limits describe a video of constant size at its full quality.
type Limits struct {
	Width, Height, FrameRate int
	Bitrate                  int // in kbit/s
}

// Limits applies the defaults.
func (f Format) Limits() Limits {
	f = f.withDefaults()
	q := (&pace{full: f.size, constantSize: true, maxRate: f.maxRate}).quality()
	return Limits{Width: q.width, Height: q.height, FrameRate: q.rate, Bitrate: f.bitrate}
}

// spotlight is the video that a speaker layout shows large, and that an overloaded composer reduces last.
type spotlight struct {
	track *sfu.Track
	since int64
	seen  int64 // when the room last had the track
}

// follow keeps a video for the time hold, so that a short remark does not change the layout.
func (s *spotlight) follow(videos, all []*sfu.Track, now int64) {
	if i := slices.IndexFunc(all, func(t *sfu.Track) bool { return continues(t, s.track) }); i >= 0 {
		s.track, s.seen = all[i], now
	} else if s.track != nil && now-s.seen < int64(returnWait) {
		return
	}
	next := choose(videos, all, s.track)
	if next != s.track && (!slices.Contains(videos, s.track) || now-s.since >= int64(hold) || next.Screen()) {
		*s = spotlight{next, now, now}
	}
}

// arrange applies a speaker layout to a scene. large is the tile of the spotlight, and may be nil.
func (f Format) arrange(s *scene, large *tile) {
	if len(s.visible) == 0 || f.Layout != LayoutSpeaker && f.Layout != LayoutSingleSpeaker {
		return
	}
	if s.screen = large; !slices.Contains(s.visible, large) {
		s.screen = s.visible[0]
	}
	if f.Layout == LayoutSingleSpeaker {
		s.visible = []*tile{s.screen}
	}
}
