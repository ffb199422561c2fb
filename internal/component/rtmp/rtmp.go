// Package rtmp publishes the composed video and the mixed audio of a room to RTMP servers.
package rtmp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	mp4codecs "github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// firstWait is how long a new stream may fail at all its destinations. Later it retries without
	// a limit, because its settings have been right.
	firstWait = 30 * time.Second
	// maxLead bounds how long audio waits for the video of the same time, and the reverse.
	maxLead   = 5 * time.Second
	checkTime = 1500 * time.Millisecond
)

// Kind is the component type "rtmp".
type Kind struct {
	FFmpeg   string // program; "": there is none
	Probe    *ffmpeg.Probe
	Allow    addressrule.Rule
	Progress component.Reporter
	Load     *roomvideo.Load

	firstWait time.Duration // 0: the constant firstWait
}

type options struct {
	component.Output
	component.Encoding
	URLs []string `json:"urls"`
}

// Check implements component.Kind.
func (k Kind) Check(given component.Options) (map[string]any, error) {
	o := component.Decode(given, options{})
	list, err := addresses(o.URLs)
	switch {
	case err != nil && !given.LacksSecret():
		return nil, reason.Errorf(component.ErrStreamURL, "%w", err)
	case k.FFmpeg == "":
		return nil, component.ErrNoFFmpeg
	case sound.PlayerCodec == "opus":
		return nil, reason.Errorf(component.ErrStreamURL, "RTMP needs AAC, and this program was built without it")
	}
	ctx, cancel := context.WithTimeout(context.Background(), checkTime)
	defer cancel()
	shown := []any{}
	owner := project.Of(given.Room())
	for _, a := range list {
		if shown = append(shown, a.shown); owner.Addresses(k.Allow).Refuses(ctx, a.url.Hostname()) {
			return nil, reason.Errorf(component.ErrStreamURL, "%s", owner.AddressRefusal(a.url.Hostname(), "FJ_RTMP_ALLOW"))
		}
	}
	return map[string]any{"urls": shown, "live": false, "subscribeMode": o.SubscribeMode}, nil
}

// CheckNew is for component.Admit.
func (k Kind) CheckNew(context.Context, component.Options) error {
	if err := k.Probe.Faults().Encoder; err != nil {
		return reason.Errorf(component.ErrNoFFmpeg, "%w", err)
	}
	return nil
}

// state is what a run leaves to the next. It is part of the format state-3.
type state struct {
	WasLive      bool                    `json:"wasLive,omitempty"`
	Unconfirmed  bool                    `json:"unconfirmed,omitempty"` // it was live, but no connection has lasted for acceptTime
	Destinations []component.Destination `json:"destinations,omitempty"`
	Problem      string                  `json:"problem,omitempty"` // component.ProblemState.Past of all runs
}

// stream is one run of the component.
type stream struct {
	Kind
	seat     *component.Seat
	egress   string
	problems *component.Problems

	mu           sync.Mutex
	state        state
	earlier      string // state.Problem at the start of the run
	ended        bool
	destinations []*destination
	audio        []unit // waits for the video, which is composed later
	video        []unit // waits for late audio
	audioAt      int64  // of the newest unit
}

func (k Kind) newStream(s *component.Seat, egress string) *stream {
	st := &stream{Kind: k, seat: s, egress: egress, problems: component.NewProblems(s)}
	s.Restore(&st.state)
	st.earlier = st.state.Problem
	return st
}

// Run implements component.Kind. The run on the previous node has closed its connections, because
// servers refuse a second publisher with the same key.
func (k Kind) Run(ctx context.Context, s *component.Seat, given component.Options) (err error) {
	o := component.Decode(given, options{})
	st := k.newStream(s, o.Egress)
	k.Progress.Report(o.Egress, component.Progress{Component: s.ID(), Stage: component.Starting})
	defer func() { st.end(ctx, err) }()
	if problem := given.SecretProblem(); problem != nil {
		if o.Egress != "" { // it must end, or it would count as streaming
			return problem
		}
		<-ctx.Done()
		return nil
	}

	list, err := addresses(o.URLs)
	if err != nil {
		return err
	}
	mix, err := roommix.NewEncoded(o.Encoding, false)
	if err != nil {
		return err
	}
	aac, _ := mix.Codec().(*mp4codecs.MPEG4Audio) // Check has refused a program without AAC
	for i, a := range list {
		if len(list) > 1 { // URLs may differ only in their keys
			a.shown = fmt.Sprintf("destination %d, %s", i+1, a.shown)
		}
		d := newDestination(a, project.Of(s.Room()).Addresses(k.Allow), &aac.Config, st.changed)
		d.metadata, d.continues = metadataOf(o.Encoding), s.Suspended
		st.destinations = append(st.destinations, d)
	}
	s.WatchProblem(func(component.ProblemState) { st.changed() })
	for _, d := range st.destinations {
		s.Go("destination", d.run)
	}
	s.Go("audio", func(ctx context.Context) error { return mix.Run(ctx, s, roommix.Broadcast(roommix.Paced), st.addAudio) })
	s.Go("first connection", st.awaitFirst)
	format := roomvideo.FormatOf(o.Encoding)
	format.ConstantBitrate = true
	return roomvideo.Run(ctx, s, roomvideo.Options{
		Problems: st.problems, FFmpeg: k.FFmpeg, ConstantSize: true, Live: true, Placeholders: true, Load: k.Load, Format: format, Emit: st.addVideo,
	})
}

func (st *stream) addAudio(data []byte, at int64, _ time.Duration) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.audio, st.audioAt = append(st.audio, unit{at: at, audio: data}), at
	st.sendVideo(at)
	st.sendAudio(at - int64(maxLead))
	return nil
}

func (st *stream) addVideo(nals [][]byte, at int64) (keyFrameDue bool, err error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.video = append(st.video, unit{at: at, video: nals, key: h264.IsRandomAccess(nals)})
	st.sendVideo(max(st.audioAt, at-int64(maxLead)))
	return false, nil
}

// sendVideo sends each frame after the audio that precedes it, because a destination would have to
// change the timestamps of later audio. st.mu is held.
func (st *stream) sendVideo(until int64) {
	for ; len(st.video) > 0 && st.video[0].at <= until; st.video = st.video[1:] {
		st.sendAudio(st.video[0].at)
		for _, d := range st.destinations {
			d.offer(st.video[0])
		}
	}
}

// sendAudio is called with st.mu held.
func (st *stream) sendAudio(before int64) {
	for ; len(st.audio) > 0 && st.audio[0].at < before; st.audio = st.audio[1:] {
		for _, d := range st.destinations {
			d.offer(st.audio[0])
		}
	}
}

func (st *stream) awaitFirst(ctx context.Context) error {
	wait := cmp.Or(st.firstWait, firstWait)
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(wait):
	}
	if st.awaitsAcceptance() {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(acceptTime):
		}
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.state.WasLive && !st.refused() {
		return nil
	}
	return errors.New(component.JoinProblems(fmt.Sprintf("no destination has accepted the stream within %s", wait), st.seat.Problem().Current))
}
