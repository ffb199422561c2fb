// Package roomvideo makes one H.264 video of a room's video tracks, for streams and recordings.
//
// The director (director.go) passes a single H.264 track through, and emits black frames while
// there is none. For anything else it starts a composer (composer.go). That gives each track to an
// ffmpeg process (tile.go, decoder.go), draws the decoded frames by their timestamps (canvas.go),
// and has another process encode the result (encoder.go). How much of each track is decoded depends on
// its tile's size (layers.go) and on the CPU (pace.go, decoding.go).
package roomvideo

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

const (
	// MaxWait is the longest time between a room's first track and the first frame.
	MaxWait = quiet + videoTimeout
	// Delay is how long after its timestamp a composed frame is drawn. It covers the time that
	// a component.Input waits for retransmissions.
	Delay = 1100 * time.Millisecond
)

// Options configure Run.
type Options struct {
	Problems *component.Problems
	FFmpeg   string // program; "": one H.264 track is shown at a time
	// ConstantSize composes from the room's first track on, also a single video or none, and
	// never changes the frame size. It needs FFmpeg.
	ConstantSize bool
	// Live, with ConstantSize, composes also before the first track, and repeats an unchanged frame
	// at the full rate. Streaming services end or flag a stream whose frames pause.
	Live bool
	// Placeholders, with ConstantSize, gives a tile to participants whose camera is off.
	Placeholders bool
	// StallWait replaces Delay, if it is longer, while the frames of a visible video have not arrived.
	StallWait time.Duration
	// Advance shortens Delay. It needs StallWait, which then still covers retransmissions.
	Advance time.Duration
	Load    *Load // may be nil
	Format  Format
	Stills  Stills
	// Emit receives each access unit with its time on the room's clock, in order and one call at
	// a time. An error says that the unit is unusable. keyFrameDue asks for a keyframe.
	Emit func(unit [][]byte, at int64) (keyFrameDue bool, err error)
}

// Run emits the video of a component's tracks until ctx is done. It then emits what it has delayed,
// which takes at most 2 s.
func Run(ctx context.Context, s *component.Seat, o Options) error {
	black, err := blackFrames()
	if err != nil {
		return err
	}
	// Seat.Now is 0 once the component has left the room.
	zero, began := s.Now(), time.Now()
	d := &director{
		Options: o, seat: s, now: func() int64 { return zero + int64(time.Since(began)) },
		group: run.NewGroup(context.WithoutCancel(ctx), "video", s.Log()).OwnedBy(s.Crash),
		black: black, arrivals: make(chan arrival), sources: map[*sfu.Track]*source{}, rejected: map[*sfu.Track]rejection{},
		reported: map[string]int64{},
	}
	defer func() { _ = d.group.StopAndWait(context.WithoutCancel(ctx)) }()
	return d.run(ctx)
}
