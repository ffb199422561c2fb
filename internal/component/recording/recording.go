// Package recording writes what each peer and component of a room sends to files, as it is.
package recording

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/store"
	"github.com/fjord-media/fjord/internal/component/timeline"
	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu"
)

// Kind is the component type "recording".
type Kind struct {
	Library     *Library
	Environment bool   // the node has credentials for S3
	Prefix      string // FJ_S3_PATH_PREFIX
	Uploads     *store.Uploads
	FFmpeg      string                   // program; "": there is none
	HasSpace    func(folder string) bool // nil: always

	rejoinWait time.Duration // 0: the constant rejoinWait
}

// Check implements component.Kind.
func (k Kind) Check(o component.Options) (map[string]any, error) {
	prefix := o.Text("pathPrefix")
	switch given := o["credentials"] != nil; {
	case given && k.Environment:
		return nil, component.ErrTwoCredentials
	case prefix != "" && k.Prefix != "":
		return nil, component.ErrTwoPrefixes
	case !given && !k.Environment && !playable(o):
		return nil, component.ErrNoCredentials
	case o.Is("compose") && k.FFmpeg == "":
		return nil, component.ErrNoFFmpeg
	case k.HasSpace != nil && !k.HasSpace(k.Library.Root):
		return nil, component.ErrNoDiskSpace
	}
	if err := store.CheckPrefix(prefix); err != nil {
		return nil, err
	}
	warning, err := store.CheckTarget("credentials", store.TargetOf(o["credentials"]), cmp.Or(prefix, k.Prefix))
	if err != nil {
		return nil, err
	}
	properties := map[string]any{"subscribeMode": cmp.Or(o.Text("subscribeMode"), "auto")}
	if o.Is("compose") {
		properties["compose"] = true
	}
	if warning != "" {
		properties["problem"] = warning
	}
	return properties, nil
}

// playable reports whether the format is one that players open, and not Fishjam's.
func playable(o component.Options) bool {
	return o.Text("format") == "mp4" || o.Text("format") == "webm"
}

// recording is one part that is being written.
type recording struct {
	seat     *component.Seat
	problems *component.Problems
	folder   *folder
	report   report
	// participants is nil for Fishjam's format.
	participants *participants
	ffmpeg       string // "": no composed file is written

	writers sync.WaitGroup
	mu      sync.Mutex
	failure error // the first
}

const (
	// rejoinWait is how long a recording waits for a publisher after the last one has left.
	rejoinWait = 15 * time.Second
	// checkpointPeriod is how often the report is written, and syncEvery how many checkpoints
	// pass between two syncs to disk.
	checkpointPeriod = time.Second
	syncEvery        = 5
)

// Run implements component.Kind. It ends by itself when no track has been published for rejoinWait.
func (k Kind) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	for {
		if split, err := k.recordPart(ctx, s, o); !split || err != nil {
			return err
		}
	}
}

// recordPart writes one directory. split reports that the recording continues in another.
func (k Kind) recordPart(ctx context.Context, s *component.Seat, o component.Options) (split bool, err error) {
	part := time.Now().UTC().Format(partLayout)
	r := &recording{seat: s, problems: component.NewProblems(s), folder: k.Library.begin(s.Room(), part, s.Log())}
	if playable(o) {
		r.participants = &participants{recording: r, webm: o.Text("format") == "webm"}
	}
	if o.Is("compose") {
		r.ffmpeg = k.FFmpeg
	}
	target := store.TargetOf(o["credentials"])
	upload, err := k.Uploads.Begin(r.folder.path, store.Entry{
		Room: s.Room(), Component: s.ID(), Kind: "recording", Webhook: s.Webhook(), Mirror: r.folder.mirrorName,
		Prefix: path.Join(cmp.Or(o.Text("pathPrefix"), k.Prefix), s.Room(), part), Target: target, Local: target == nil && !k.Environment,
	})
	if err != nil {
		r.folder.removeIfEmpty()
		k.Library.end(s.Room(), part)
		return false, err
	}
	defer func() {
		k.Library.end(s.Room(), part)
		upload.Finish(err)
	}()
	split = r.record(ctx, upload.Split(), cmp.Or(k.rejoinWait, rejoinWait))
	r.fail(r.checkpoint(true))
	return split, r.failure
}

// fail notes an error and ends the component.
func (r *recording) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil && r.failure == nil {
		r.failure = err
		r.seat.Crash(err)
	}
}

// start runs a writer until ctx is done. It reports false if the component has ended.
func (r *recording) start(ctx context.Context, name string, write func() error) bool {
	r.writers.Add(1)
	started := r.seat.Go(name, func(context.Context) error {
		defer r.writers.Done()
		if err := write(); !errors.Is(err, io.EOF) && !errors.Is(err, ctx.Err()) {
			r.fail(err)
		}
		return nil
	})
	if !started {
		r.writers.Done()
	}
	return started
}

// record writes tracks as they come. It returns when all files are closed, and reports whether
// split has ended it.
func (r *recording) record(ctx context.Context, split <-chan struct{}, rejoin time.Duration) bool {
	ctx, cancel := context.WithCancel(ctx)
	if r.participants != nil {
		defer r.participants.close()
		r.start(ctx, "flush", func() error { return r.participants.run(ctx) })
	}
	var emptied, end int64 // when the last track left; the same once no publisher has returned
	if r.ffmpeg != "" {
		if file, err := r.compose(ctx); err != nil {
			r.fail(err)
		} else {
			defer func() { r.fail(file.close(end)) }()
		}
	}
	defer r.writers.Wait()
	defer cancel()
	r.start(ctx, "checkpoints", func() error { return r.checkpoints(ctx) })
	begun := map[*sfu.Track]bool{}
	var gaveUp <-chan time.Time // nil unless the last track has left
	recorded := false
	for {
		tracks, changed := r.seat.Tracks()
		switch {
		case len(tracks) == 0 && recorded && gaveUp == nil && !r.seat.Withheld():
			gaveUp, emptied = time.After(rejoin), r.seat.Now()
			r.seat.Set(component.Waiting, true)
		case len(tracks) > 0 && gaveUp != nil:
			gaveUp = nil
			r.seat.Set(component.Waiting, nil)
		}
		maps.DeleteFunc(begun, func(t *sfu.Track, _ bool) bool { return !slices.Contains(tracks, t) })
		for _, t := range tracks {
			if begun[t] {
				continue
			}
			begun[t], recorded = true, true
			r.add(ctx, t, tracks)
		}
		select {
		case <-ctx.Done():
			return false
		case <-gaveUp:
			end = emptied
			return false
		case <-split:
			return gaveUp == nil
		case <-changed:
		}
	}
}

// add starts to record a track. current are all that the recording takes.
func (r *recording) add(ctx context.Context, t *sfu.Track, current []*sfu.Track) {
	if r.participants != nil {
		r.participants.add(ctx, t, current)
		return
	}
	tap := r.seat.Tap(t, timeline.Recorded)
	if !r.start(ctx, "track", func() error {
		defer tap.Close()
		defer run.OnDone(ctx, run.LogPanic, tap.Ended)() // what waits for a retransmission is written too
		return r.writeRaw(context.WithoutCancel(ctx), tap)
	}) {
		tap.Close()
	}
}

func (r *recording) checkpoints(ctx context.Context) error {
	tick := time.NewTicker(checkpointPeriod)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := r.checkpoint(n%syncEvery == 0); err != nil {
			return err
		}
	}
}

// checkpoint writes the report. With durable set, it syncs all files to disk.
func (r *recording) checkpoint(durable bool) error {
	if durable {
		if err := r.folder.sync(); err != nil {
			return err
		}
	}
	text, err := r.report.marshal(r.seat.Room())
	if text == nil {
		return err
	}
	return r.folder.replace(reportName, text, durable)
}
