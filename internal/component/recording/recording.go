// Package recording writes what each peer and component of a room sends to files, as it is.
package recording

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/sfu"
)

// Kind is the component type "recording".
type Kind struct {
	Library     *Library
	Environment bool   // the node has credentials for S3
	Prefix      string // FJ_S3_PATH_PREFIX
	Uploads     *store.Uploads
	Ledger      *ledger.Ledger
	FFmpeg      string // program; "": there is none
	Probe       *ffmpeg.Probe
	Load        *roomvideo.Load
	Progress    component.Reporter
	HasSpace    func(folder string) bool // nil: always

	rejoinWait time.Duration        // 0: the constant rejoinWait
	clockStep  func() time.Duration // is added to the node's clock; may be nil
}

// Check implements component.Kind.
func (k Kind) Check(options component.Options) (map[string]any, error) {
	o := OptionsOf(options)
	prefix := o.PathPrefix
	switch given := o.Credentials != nil; {
	case given && k.Environment && o.FilePath == "":
		return nil, component.ErrTwoCredentials
	case prefix != "" && k.Prefix != "":
		return nil, component.ErrTwoPrefixes
	case !given && !k.Environment && !o.playable():
		return nil, component.ErrNoCredentials
	case o.Compose && !o.CopiesTrack() && k.FFmpeg == "":
		return nil, component.ErrNoFFmpeg
	case k.HasSpace != nil && !k.HasSpace(k.Library.Root):
		return nil, component.ErrNoDiskSpace
	}
	if err := store.CheckPrefix(prefix); err != nil {
		return nil, err
	}
	room := options.Room()
	d, err := k.newOrder(o, room, time.Now())
	if err != nil {
		return nil, err
	}
	if err := k.Uploads.CheckKeys(room, o.Credentials, path.Join(d.Prefix, room), d.Path, d.ImagePrefix); err != nil {
		return nil, err
	}
	warning, err := k.Uploads.CheckBucket(room, o.Output, "credentials", o.Credentials, d.Prefix)
	if err != nil {
		return nil, err
	}
	properties := map[string]any{"subscribeMode": cmp.Or(o.SubscribeMode, "auto")}
	if o.Compose && !o.MeetingFile {
		properties["compose"] = true
	}
	if o.MeetingFile {
		properties["meetingFile"] = true
	}
	if o.Host {
		properties[component.HostOption] = true
	}
	if warning != "" {
		properties["problem"] = warning
	}
	return properties, nil
}

// CheckNew is for component.Admit. Without an encoder it refuses only an egress, because other recordings
// have the participants' videos in their own files, and report the missing encoder as their problem.
func (k Kind) CheckNew(ctx context.Context, given component.Options) error {
	o := OptionsOf(given)
	if err := k.Uploads.CheckNew("credentials", o.Credentials); err != nil {
		return err
	}
	if o.Egress == "" || !o.composesVideo() {
		return nil
	}
	if err := k.Probe.Faults().Encoder; err != nil {
		return reason.Errorf(component.ErrNoFFmpeg, "%w", err)
	}
	return nil
}

// recording is one part that is being written.
type recording struct {
	seat     *component.Seat
	problems *component.Problems
	report   report
	images   chan []byte // that wait for a checkpoint
	// imagePrefix is set once the requested one has turned out to be taken.
	imagePrefix string
	// participants is nil for Fishjam's format.
	participants *participants

	// These are set when opened is closed, see awaitOpen.
	opened chan struct{}
	folder *folder
	upload *store.Upload
	name   string

	sequence    *sequence
	resumed     bool          // an earlier part has had a track
	endPrevious func() ending // nil: no earlier part is running
	boundary    boundary
	split       atomic.Bool // the next part is on this node
	clock       clock
	clockJumps  chan struct{} // is closed by watchClock

	writers sync.WaitGroup
	mu      sync.Mutex
	failure error // the first
}

const (
	// rejoinWait is how long a recording waits for a publisher after the last one has left.
	rejoinWait = 15 * time.Second
	// emptyWait replaces it with a meeting file, and begins when the last participant has left.
	emptyWait = 30 * time.Second
)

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

// record writes tracks as they come, until stop is done. It returns when all files are closed.
func (r *recording) record(stop context.Context) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop)) // writers continue to the boundary
	if r.participants != nil {
		defer r.participants.close()
		r.start(ctx, "flush", func() error { return run.Every(ctx, mediafile.FlushPeriod, r.participants.flush) })
	}
	var emptied, end int64 // when the last track left; the same once no publisher has returned
	var file *composed
	if o := r.sequence.options; o.composes() {
		var err error
		if file, err = r.compose(ctx); err != nil {
			r.fail(err)
		} else {
			defer func() { r.fail(file.close(ctx, end)) }()
		}
	}
	defer r.writers.Wait()
	defer cancel()
	r.start(ctx, "checkpoints", func() error { return r.checkpoints(ctx) })
	r.start(ctx, "clock", func() error { return r.watchClock(ctx) })
	followed := make(chan struct{})
	if r.endPrevious == nil || !r.start(ctx, "takeover", func() error {
		defer close(followed)
		return r.boundary.follow(stop, file.ready, r.endPrevious)
	}) {
		close(followed)
	}
	var readers component.Readers
	var gaveUp <-chan time.Time // nil unless the last track has left
	recorded, rejoin := r.resumed, resumeWait
	for {
		tracks, changed := r.seat.Tracks()
		switch occupied := len(tracks) > 0 || r.sequence.options.keepsRunning(r.seat); {
		case !occupied && recorded && gaveUp == nil && !r.seat.Withheld():
			gaveUp, emptied = time.After(cmp.Or(r.sequence.kind.rejoinWait, rejoin)), r.seat.Now()
			r.seat.Set(component.Waiting, true)
		case occupied && gaveUp != nil:
			gaveUp = nil
			r.seat.Set(component.Waiting, nil)
		}
		if r.sequence.options.MeetingFile && r.seat.HasPeers() {
			recorded, rejoin = true, r.sequence.options.rejoinWait()
		}
		readers.Follow(tracks, r.seat.Permits, func(t *sfu.Track) *sfu.Tap {
			if !recorded {
				r.sequence.update(func(s *state) { s.Recorded = true })
			}
			recorded, rejoin = true, r.sequence.options.rejoinWait()
			return r.add(ctx, t)
		})
		select {
		case <-stop.Done():
			// The mix is behind the room's clock, so without lingering a meeting file would lack its last words.
			if <-followed; (r.continues() || r.sequence.options.MeetingFile) && r.hasTakenOver() {
				justEnded := r.seat.Selector != nil && recorded // it ends right after its last track
				r.boundary.linger(ctx, r.seat.Now(), func() bool { return (len(tracks) == 0 && !justEnded) || file.complete() })
			}
			return
		case <-gaveUp:
			end = emptied
			return
		case <-changed:
		}
	}
}

func (o Options) rejoinWait() time.Duration {
	if o.MeetingFile {
		return emptyWait
	}
	return rejoinWait
}

// keepsRunning reports whether the recording continues in a room without tracks.
func (o Options) keepsRunning(s *component.Seat) bool {
	return o.MeetingFile && (!o.StopWhenEmpty || s.HasPeers())
}

// add starts to record a track. It returns nil if only the meeting file has the track.
func (r *recording) add(ctx context.Context, t *sfu.Track) *sfu.Tap {
	if r.participants != nil {
		return r.participants.add(ctx, t)
	}
	if r.sequence.options.playable() {
		return r.mark(ctx, t)
	}
	tap, gate := r.seat.Tap(t, timeline.Recorded), r.boundary.newGate(t)
	if !r.start(ctx, "track", func() error {
		defer tap.Close()
		defer run.OnDone(ctx, run.EndNode, tap.Ended)() // what waits for a retransmission is written too
		if !r.awaitOpen() {
			return nil
		}
		return r.writeRaw(ctx, tap, gate)
	}) {
		tap.Close()
	}
	return tap
}
