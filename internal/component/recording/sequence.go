package recording

import (
	"cmp"
	"context"
	"math/rand/v2"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

const (
	// maxSavedParts keeps the state below component.MaxState. The ledger has all parts.
	maxSavedParts = 16
	// resumeWait replaces rejoinWait at the start of a later part: publishers have to reconnect.
	resumeWait = 2 * time.Minute
)

// state is what a run leaves to the next. It is part of the format state-1.
type state struct {
	Parts    []ledger.Part `json:"parts"`
	Recorded bool          `json:"recorded,omitempty"` // the room has had a track
	Ending   ending        `json:"ending,omitzero"`
	Began    time.Time     `json:"began,omitzero"`   // with a meeting file
	Stills   int           `json:"stills,omitempty"` // the number of images
}

// sequence is the parts of one meeting in one run.
type sequence struct {
	kind     Kind
	seat     *component.Seat
	options  Options
	order    order // with a meeting file
	progress progress

	mu    sync.Mutex
	state state
}

// Overlaps implements component.Overlapper.
func (Kind) Overlaps() {}

// Run implements component.Kind. It ends by itself when no track has been published for rejoinWait.
func (k Kind) Run(ctx context.Context, s *component.Seat, given component.Options) error {
	o := OptionsOf(given)
	emptyWait := func(resumed bool) time.Duration {
		switch {
		case o.keepsRunning(s) || s.Withheld():
			return 0
		case resumed:
			return cmp.Or(k.rejoinWait, resumeWait)
		}
		return cmp.Or(k.rejoinWait, o.rejoinWait())
	}
	return component.ByMeeting{Write: k.recordMeeting, EmptyWait: emptyWait, Progress: k.Progress}.Run(ctx, s, given)
}

func (k Kind) recordMeeting(ctx context.Context, s *component.Seat, given component.Options) error {
	o := OptionsOf(given)
	q := &sequence{kind: k, seat: s, options: o, progress: progress{seat: s, egress: o.Egress, reporter: k.Progress}}
	s.Restore(&q.state)
	if q.isLater() { // a track has begun it
		q.state.Recorded = true
	}
	jumped := time.Duration(q.state.Ending.Wallclock-k.wallclock(time.Now())) >= minJump // back to before the previous part's end
	q.state.Ending = ending{}
	if err := q.prepareMeeting(); err != nil {
		return err
	}
	var endPrevious func() ending
	if s.Overlapping() {
		endPrevious = q.takeOver
	}
	for {
		r := q.newPart(endPrevious, jumped)
		partCtx, stop := context.WithCancel(ctx)
		done := make(chan struct{})
		var end ending
		write := func(context.Context) error {
			defer close(done)
			defer stop()
			end = q.write(partCtx, r)
			return nil
		}
		started := s.Go("part", write)
		q.open(r) // meanwhile, the part taps its tracks
		if !started {
			_ = write(ctx) // closes the empty part
		}
		if r.upload == nil {
			<-done
			return r.failure
		}
		select {
		case <-done:
			return r.failure
		case <-r.upload.Split():
			jumped = false
		case <-r.clockJumps:
			jumped = true
		}
		endPrevious = func() ending {
			r.split.Store(true)
			stop()
			<-done
			return end
		}
	}
}

// isLater reports whether the component has recorded an earlier meeting.
func (q *sequence) isLater() bool { return !q.seat.Output.Began.IsZero() }

// takeOver ends the run on the previous node.
func (q *sequence) takeOver() ending {
	var last state
	orderly, cutOff := q.seat.TakeOver()
	if !orderly || !q.seat.Restore(&last) {
		return ending{cutOff: cutOff}
	}
	q.update(func(s *state) { s.Parts, s.Stills = slices.Concat(last.Parts, s.Parts), last.Stills })
	if cutOff { // its marks would make this part skip media that it may not have received
		return ending{cutOff: true}
	}
	return last.Ending
}

// update saves a change, together with what the ledger has learned about the parts.
func (q *sequence) update(change func(*state)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	change(&q.state)
	parts := q.kind.Ledger.Note(q.seat.Room(), q.seat.Output.ID, q.state.Parts)
	q.state.Parts = parts[max(0, len(parts)-maxSavedParts):]
	q.seat.Save(q.state)
}

// nextName sorts after the earlier parts, also if this node's clock is behind. In a partition, two nodes may
// continue a recording at the same tick, and each needs a name of its own. Chance provides that.
func nextName(earlier []ledger.Part, now time.Time) string {
	const spread = 50 * time.Millisecond
	if len(earlier) == 0 {
		return now.UTC().Format(partLayout)
	}

	now = now.Add(-spread)
	for _, p := range earlier {
		if began := Started(p.Name); now.Sub(began) < time.Millisecond {
			now = began.Add(time.Millisecond)
		}
	}
	return now.Add(rand.N(spread)).UTC().Format(partLayout)
}

// newPart does not use the disk.
func (q *sequence) newPart(endPrevious func() ending, clockJumped bool) *recording {
	s, o := q.seat, q.options
	r := &recording{seat: s, sequence: q, problems: component.NewProblems(s), endPrevious: endPrevious, boundary: boundary{seat: s, overlaps: endPrevious != nil}}
	r.images, r.opened = make(chan []byte, maxWaitingImages), make(chan struct{})
	r.clock, r.clockJumps = q.newClock(clockJumped), make(chan struct{})
	r.resumed = q.snapshot().Recorded
	if o.CopiesTrack() {
		r.participants = &participants{recording: r, only: newCopy(r)}
	} else if o.playable() && o.ParticipantFiles {
		r.participants = &participants{recording: r, webm: o.Format == "webm"}
	}
	return r
}

func (q *sequence) snapshot() state {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.state
	s.Parts = slices.Clone(s.Parts)
	return s
}

// open creates the directory and the journal of a part. The ledger is on disk before the journal, and
// that before any media, so a restarted node knows what to do with every file.
func (q *sequence) open(r *recording) {
	defer close(r.opened)
	k, s, o := q.kind, q.seat, q.options
	if o.MeetingFile { // the node takes one report at a time, so the taps must not wait for this
		q.progress.report(component.Progress{Stage: component.Starting})
	}

	r.name = k.Library.reserve(s.Room(), nextName(q.snapshot().Parts, time.Now()))
	q.update(func(s *state) { s.Parts = append(s.Parts, k.Ledger.NewPart(r.name)) })
	selection := q.expectJoin()
	if len(q.snapshot().Parts) > 1 {
		k.Ledger.Flush()
	}

	r.folder = k.Library.begin(s.Room(), r.name, s.Log())
	target := k.Uploads.Foreign(o.Credentials)
	images, headers := q.imageName(), o.Credentials.Headers()
	headers.Origin = images.Origin
	upload, err := k.Uploads.Begin(r.folder.path, store.Entry{
		Room: s.Room(), Component: s.Output.ID, Kind: "recording", Webhook: s.Webhook(), Mirror: r.folder.mirrorName,
		Prefix: path.Join(k.prefixOf(o, s.Room()), s.Room(), r.name), Target: target, Local: target == nil && !k.Environment,
		Selection: selection, Alternative: images.Second, Headers: headers,
	})
	if err != nil {
		r.folder.removeIfEmpty()
		k.Library.end(s.Room(), r.name)
		r.fail(err)
	}
	r.upload = upload
}

// awaitOpen precedes any use of the part's folder. It reports false if there is none.
func (r *recording) awaitOpen() bool {
	<-r.opened
	return r.upload != nil
}

// isOpen is awaitOpen without waiting.
func (r *recording) isOpen() bool {
	select {
	case <-r.opened:
		return r.upload != nil
	default:
		return false
	}
}

// write records a part until ctx is done, and queues its upload.
func (q *sequence) write(ctx context.Context, r *recording) (end ending) {
	defer func() {
		if !r.awaitOpen() { // Uploads.Begin has reported that
			return
		}

		upload := r.upload
		q.kind.Library.end(q.seat.Room(), r.name)
		failure := cmp.Or(r.failure, component.Failure(ctx))
		if r.continues() {
			upload.Continue()
		} else {
			q.progress.report(component.Progress{Stage: component.Ending, Err: failure})
		}
		if r.resumed {
			upload.Follow()
		}
		r.problems.Clear()
		upload.NoteProblem(q.seat.Problem().Past)
		upload.Finish(failure)
	}()
	r.record(ctx)
	if !r.awaitOpen() {
		return end
	}

	r.fail(r.checkpoint(true))
	if r.boundary.end.Load() != 0 {
		end = r.boundary.ending()
		c := r.clockAt(r.boundary.end.Load())
		end.Time, end.Since, end.Jumped = c.Start, c.Since, c.Jumped
	}
	if r.hasTakenOver() && !r.split.Load() {
		q.update(func(s *state) { s.Ending = end })
	}
	return end
}

// continues reports whether another part follows.
func (r *recording) continues() bool { return r.split.Load() || r.seat.Suspended() }

// hasTakenOver reports whether the part is the one that records the room.
func (r *recording) hasTakenOver() bool {
	return !r.boundary.overlaps || r.boundary.previous.Load() != nil
}
