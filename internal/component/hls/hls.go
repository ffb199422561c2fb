package hls

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component"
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
}

// RecordingsFolder is where persistent streams are, below the resources.
const RecordingsFolder = "recordings"

type options struct {
	component.Output
	S3         *store.Credentials `json:"s3"`
	LowLatency bool               `json:"lowLatency"`
	Persistent bool               `json:"persistent"`
	Transcode  bool               `json:"transcode"`
	Window     int                `json:"targetWindowDuration"` // in seconds; 0: the whole stream
	RoomCodec  string             `json:"roomVideoCodec"`
}

// Check implements component.Kind.
func (k Kind) Check(given component.Options) (map[string]any, error) {
	o := component.Decode(given, options{})
	if o.Persistent && k.HasSpace != nil && !k.HasSpace(k.Resources) {
		return nil, component.ErrNoDiskSpace
	}
	if o.Transcode && k.FFmpeg == "" && o.RoomCodec == "vp8" {
		return nil, component.ErrNoFFmpeg
	}
	properties := map[string]any{
		"playable": false, "s3": nil, "lowLatency": o.LowLatency, "persistent": o.Persistent, "targetWindowDuration": nil,
		"subscribeMode": cmp.Or(o.SubscribeMode, "auto"),
	}
	warning, err := store.CheckTarget(o.Output, "s3", k.Uploads.Guarded(given.Room(), o.S3.Target()), "")
	if err == nil && o.S3 != nil {
		err = k.Uploads.CheckKeys(given.Room(), o.S3, given.Room())
	}
	if err != nil {
		return nil, err
	}
	if warning != "" {
		properties["problem"] = warning
	}
	if o.Window > 0 {
		properties["targetWindowDuration"] = o.Window
	}
	return properties, nil
}

// CheckNew is for component.Admit.
func (k Kind) CheckNew(_ context.Context, given component.Options) error {
	return k.Uploads.CheckNew("s3", component.Decode(given, options{}).S3)
}

// Stores reports whether a stream keeps its segments on a disk that is low on space.
func Stores(given component.Options) bool {
	o := component.Decode(given, options{})
	return o.Persistent || o.S3 != nil
}

// Overlaps implements component.Overlapper.
func (Kind) Overlaps() {}

// Run implements component.Kind.
func (k Kind) Run(ctx context.Context, s *component.Seat, given component.Options) error {
	o := component.Decode(given, options{})
	var previous state
	if s.Restore(&previous) && previous.Playable {
		s.Set("playable", true)
	}
	preparing, prepared := context.WithTimeout(ctx, component.MaxOverlap-time.Second/2)
	defer prepared()
	chunks, problems := &gate{begin: prepared, overflow: component.OverflowOf(s)}, component.NewProblems(s)
	var muxErr error
	awaitMux := component.GoAwaited(s, "mux", func() error {
		muxErr = k.mux(ctx, s, problems, streamOptions{lowLatency: o.LowLatency}, chunks)
		return nil
	})
	if s.Overlapping() {
		<-preparing.Done()
	}
	out := &output{Kind: k, seat: s, problems: problems, persistent: o.Persistent, target: o.S3.Target()}
	out.prefix = k.Uploads.Key(s.Room(), o.S3, s.Room())
	return k.publish(ctx, out, o, chunks, func() error { awaitMux(); return muxErr })
}

// publish serves and stores the chunks, until the muxer has ended.
func (k Kind) publish(ctx context.Context, out *output, o options, chunks *gate, awaitMux func() error) (err error) {
	s := out.seat
	orderly, _ := s.TakeOver()
	unlock := k.lockFolder(out)
	defer unlock()
	a, err := out.open()
	if err != nil {
		return err
	}
	out.disk = newDisk(a, out.failed)
	out.disk.atKeyframe = out.splitIfDue
	origin := time.Now().Add(-time.Duration(s.Now()))
	settings := streamOptions{
		lowLatency: o.LowLatency, persistent: out.persistent, window: float64(o.Window), disk: out.disk,
		wallClock: func(at int64) time.Time { return origin.Add(time.Duration(at)) },
		save:      func(st state) { s.Save(st) },
		lives:     s.Lives,
		component: markOf(s.ID()),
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
			previous.claim(a.playlists[0].segments, s.Lives(), settings.component)
		}
		settings.continueRecording(a)
	case out.target == nil:
		settings.lowOnDisk = out.lowOnDisk
	}
	settings.keepsFiles = out.persistent || out.target != nil && settings.window <= 0
	stream := newStream(settings)
	if continues {
		stream.restore(previous, orderly)
		s.Set("playable", previous.Playable)
	}
	k.Streams.begin(s.Room(), stream)
	s.Save(stream.state())
	finishWrites := out.disk.Start(s)
	unlock()
	defer func() {
		unlock := k.lockFolder(out)
		defer unlock()
		suspended := s.Suspended()
		if !suspended {
			stream.end(out.target != nil && !stream.keepsFiles)
		}
		finishWrites()
		if suspended {
			out.leave()
			k.Streams.suspend(s.Room(), stream)
			return
		}
		k.Streams.end(s.Room(), stream, out.ending())
		unlock()
		out.finish(cmp.Or(err, component.Failure(ctx)))
	}()
	if continues {
		c := &collector{
			Room: s.Room(), Component: s.ID(), Leftovers: &k.Streams.Leftovers, Nodes: k.Streams.Nodes, Folder: a.folder, Stored: out.upload != nil, Log: s.Log(),
			stream: stream, own: stream.numbers(), lowOnSpace: k.lowOnSpace,
		}
		ctx, cancel := context.WithCancel(ctx)
		defer component.GoAwaited(s, "collect", func() error { c.Run(ctx, c.collect); return nil })()
		defer cancel()
	}
	chunks.open(stream)
	return awaitMux()
}

// lockFolder keeps deletions out of the directory of a persistent stream.
func (k Kind) lockFolder(out *output) (unlock func()) {
	if !out.persistent {
		return func() {}
	}
	return k.Streams.folders.lock(out.seat.Room())
}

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
	if m.Silence, m.SilenceFrames, err = roommix.EncodeSilence(); err != nil {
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
	awaitVideo := component.GoAwaited(s, "video", func() error { return roomvideo.Run(ctx, s, video) })
	heard := false // an audio track
	mix := roommix.Broadcast(roommix.Deferred)
	if o.lowLatency {
		mix = roommix.Stream(roommix.Batched)
	}
	awaitAudio := component.GoAwaited(s, "mixer", func() error {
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
			return m.AddAudio(unit, roommix.FramesIn(duration), at)
		})
	})
	awaitVideo() // after ctx is done, it emits the frames that it has delayed
	awaitAudio()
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
