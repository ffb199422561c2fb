package hls

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/sfu"
)

// Kind is the component type "hls".
type Kind struct {
	Resources string // folder of all media
	Streams   *Streams
	Uploads   *store.Uploads
	Load      *roomvideo.Load
	FFmpeg    string                   // program; "": streams show one picture at a time
	HasSpace  func(folder string) bool // nil: always
	Probe     *ffmpeg.Probe
	Progress  component.Reporter
}

// RecordingsFolder is where persistent streams are, below the resources.
const RecordingsFolder = "recordings"

// TemporaryFolder is where the others are.
const TemporaryFolder = "temporary_hls"

// Check implements component.Kind.
func (k Kind) Check(o component.Options) (map[string]any, error) {
	if isEgress(o) {
		return k.checkEgress(o)
	}
	if o.Is("persistent") && k.HasSpace != nil && !k.HasSpace(k.Resources) {
		return nil, component.ErrNoDiskSpace
	}
	if o.Is("transcode") && k.FFmpeg == "" && o.Text(component.RoomVideoCodec) == "vp8" {
		return nil, component.ErrNoFFmpeg
	}
	properties := map[string]any{
		"playable": false, "s3": nil, "lowLatency": o.Is("lowLatency"), "persistent": o.Is("persistent"), "targetWindowDuration": nil,
		"subscribeMode": cmp.Or(o.Text("subscribeMode"), "auto"),
	}
	warning, err := store.CheckTarget(o, "s3", store.TargetOf(o["s3"]), "")
	if err != nil {
		return nil, err
	}
	if warning != "" {
		properties["problem"] = warning
	}
	if window, ok := o.Number("targetWindowDuration"); ok {
		properties["targetWindowDuration"] = window
	}
	return properties, nil
}

// CheckNew is for component.Admit.
func (k Kind) CheckNew(_ context.Context, o component.Options) error {
	if isEgress(o) {
		return k.checkNewEgress(o)
	}
	return k.Uploads.CheckNew("s3", o["s3"])
}

// Stores reports whether a stream keeps its segments on a disk that is low on space.
func Stores(o component.Options) bool {
	return isEgress(o) || o.Is("persistent") || store.TargetOf(o["s3"]) != nil
}

// Overlaps implements component.Overlapper.
func (Kind) Overlaps() {}

// Run implements component.Kind.
func (k Kind) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	if isEgress(o) {
		return k.runEgress(ctx, s, o)
	}
	var previous state
	if s.Restore(&previous) && previous.Playable {
		s.Set("playable", true)
	}
	preparing, prepared := context.WithTimeout(ctx, component.MaxOverlap-time.Second/2)
	defer prepared()
	chunks, problems, muxed := &gate{begin: prepared}, component.NewProblems(s), make(chan error, 1)
	if !s.Go("mux", func(context.Context) error {
		defer close(muxed)
		muxed <- k.mux(ctx, s, problems, streamOptions{lowLatency: o.Is("lowLatency")}, chunks)
		return nil
	}) {
		close(muxed)
	}
	if s.Overlapping() {
		<-preparing.Done()
	}
	out := &output{Kind: k, seat: s, problems: problems, persistent: o.Is("persistent"), target: store.TargetOf(o["s3"])}
	return k.publish(ctx, out, o, chunks, muxed)
}

// publish serves and stores the chunks, until the muxer has ended.
func (k Kind) publish(ctx context.Context, out *output, o component.Options, chunks *gate, muxed <-chan error) (err error) {
	s := out.seat
	orderly, _ := s.TakeOver()
	a, err := out.open()
	if err != nil {
		return err
	}
	out.disk = newDisk(a, out.failed)
	out.disk.atKeyframe = out.splitIfDue
	origin := time.Now().Add(-time.Duration(s.Now()))
	options := streamOptions{
		lowLatency: o.Is("lowLatency"), persistent: out.persistent, window: float64(o.Or("targetWindowDuration", 0)), disk: out.disk,
		wallClock: func(at int64) time.Time { return origin.Add(time.Duration(at)) },
		save:      func(st state) { s.Save(st) },
		lives:     s.Lives,
		playable: func() {
			s.Set("playable", true)
			s.Tell(component.Playable)
		},
	}
	var previous state
	continues := s.Restore(&previous)
	switch {
	case out.persistent:
		if continues {
			claimUnnamed(a.playlists[0].segments, previous.First, s.Lives())
		}
		options.continueRecording(a)
	case out.target == nil:
		options.lowOnDisk = out.lowOnDisk
	}
	options.keepsFiles = out.persistent || out.target != nil && options.window <= 0
	stream := newStream(options)
	if continues {
		stream.restore(previous, orderly)
		s.Set("playable", previous.Playable)
	}
	k.Streams.begin(s.Room(), stream)
	s.Save(stream.state())
	written := make(chan struct{})
	running := s.Go("disk", func(ctx context.Context) error { defer close(written); return out.disk.run(ctx) })
	defer func() {
		suspended := s.Suspended()
		if !suspended {
			stream.end(out.target != nil && !stream.keepsFiles)
		}
		if out.disk.close(); running {
			<-written
		}
		if suspended {
			out.leave()
			k.Streams.suspend(s.Room(), stream)
			return
		}
		k.Streams.end(s.Room(), stream, out.ending())
		out.finish(cmp.Or(err, component.Failure(ctx)))
	}()
	if continues && running {
		c := &collector{
			room: s.Room(), component: s.ID(), streams: k.Streams, stream: stream, folder: a.folder, own: stream.numbers(), stored: out.upload != nil, log: s.Log(),
			lowOnSpace: k.lowOnSpace,
		}
		ctx, cancel := context.WithCancel(ctx)
		collected := make(chan struct{})
		if s.Go("collect", func(context.Context) error { defer close(collected); c.run(ctx, c.collect); return nil }) {
			defer func() { <-collected }()
		}
		defer cancel()
	}
	chunks.open(stream)
	return <-muxed
}

// framesIn is the number of samples per channel of an encoded unit.
func framesIn(d time.Duration) int { return int((d*sound.Rate + time.Second/2) / time.Second) }

// audioLead covers the wait for a first keyframe: after it, the stream begins with black.
const audioLead = roomvideo.MaxWait

// mux combines the video and audio of the room until ctx is done.
func (k Kind) mux(ctx context.Context, s *component.Seat, problems *component.Problems, o streamOptions, chunks *gate) error {
	encoder, err := sound.NewStreamEncoder()
	if err != nil {
		return err
	}
	var mu sync.Mutex
	m := &mp4.Segmenter{Emit: chunks.add, Audio: encoder.Codec(), AudioName: sound.PlayerCodec, Lead: audioLead, Startup: o.startup(), Parts: o.lowLatency}
	if m.Silence, m.SilenceFrames, err = encodeSilence(); err != nil {
		return err
	}
	video := roomvideo.Options{Problems: problems, FFmpeg: k.FFmpeg, Load: k.Load, Emit: func(unit [][]byte, at int64) (bool, error) {
		mu.Lock()
		defer mu.Unlock()
		due, err := m.AddVideo(unit, at)
		if err != nil && !errors.Is(err, mp4.ErrDamaged) {
			s.Crash(err)
		}
		if m.Begun() {
			chunks.begin()
		}
		return due, err
	}}
	videoEnded := make(chan struct{})
	if !s.Go("video", func(context.Context) error { defer close(videoEnded); return roomvideo.Run(ctx, s, video) }) {
		return nil
	}
	heard := false // an audio track
	mix := roommix.Broadcast(roommix.Deferred)
	if o.lowLatency {
		mix = roommix.Stream(roommix.Batched)
	}
	audioEnded := make(chan struct{})
	mixing := s.Go("mixer", func(context.Context) error {
		defer close(audioEnded)

		// The segmenter fills gaps itself, and so learns of a stall.
		return roommix.Encoded{MixEncoder: encoder}.Run(ctx, s, mix, func(unit []byte, at int64, duration time.Duration) error {
			if !heard {
				tracks, _ := s.Tracks()
				heard = slices.ContainsFunc(tracks, func(t *sfu.Track) bool { return t.Kind() == sfu.Audio })
			}

			mu.Lock()
			defer mu.Unlock()
			if !heard && !m.Begun() { // the silence of an empty room is no lead
				return nil
			}
			return m.AddAudio(unit, framesIn(duration), at)
		})
	})
	<-videoEnded // after ctx is done, it emits the frames that it has delayed
	if mixing {
		<-audioEnded
	}
	mu.Lock()
	defer mu.Unlock()
	if s.Suspended() {
		return m.Drain()
	}
	// Once a playlist has ended, hls.js 1.7 loads the rest of a segment that it has begun in parts
	// only if another segment follows.
	if chunks.hasPartViewers() {
		if err := m.Drain(); err != nil {
			return err
		}
	}
	return m.Close()
}

// encodeSilence returns a unit of silence as streams encode it, and the number of its samples.
func encodeSilence() (unit []byte, frames int, err error) {
	encoder, err := sound.NewStreamEncoder()
	if err != nil {
		return nil, 0, err
	}
	err = encoder.Encode(make([]byte, 5*roommix.Piece*4), func(u []byte, n int) error {
		unit, frames = bytes.Clone(u), n
		return nil
	})
	return unit, frames, err
}
