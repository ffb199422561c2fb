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

// sequence is the parts of one run.
type sequence struct {
	kind     Kind
	seat     *component.Seat
	options  component.Options
	order    order // with a meeting file
	progress progress

	mu    sync.Mutex
	state state
}

// Overlaps implements component.Overlapper.
func (Kind) Overlaps() {}

// Run implements component.Kind. It ends by itself when no track has been published for rejoinWait.
func (k Kind) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	q := &sequence{kind: k, seat: s, options: o, progress: progress{seat: s, options: o, reporter: k.Progress}}
	s.Restore(&q.state)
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
		r, upload, err := q.begin(endPrevious, jumped)
		if err != nil {
			return err
		}
		partCtx, stop := context.WithCancel(ctx)
		done := make(chan struct{})
		var end ending
		write := func(context.Context) error {
			defer close(done)
			defer stop()
			end = q.write(partCtx, r, upload)
			return nil
		}
		if !s.Go("part", write) {
			_ = write(ctx) // closes the empty part
		}
		select {
		case <-done:
			return r.failure
		case <-upload.Split():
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

// takeOver ends the run on the previous node.
func (q *sequence) takeOver() ending {
	var last state
	orderly, cutOff := q.seat.TakeOver()
	if !orderly || !q.seat.Restore(&last) {
		return ending{cutOff: cutOff}
	}
	q.update(func(s *state) { s.Parts, s.Stills = slices.Concat(last.Parts, s.Parts), last.Stills })
	return last.Ending
}

// update saves a change, together with what the ledger has learned about the parts.
func (q *sequence) update(change func(*state)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	change(&q.state)
	parts := q.kind.Ledger.Note(q.seat.Room(), q.seat.ID(), q.state.Parts)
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

// begin creates the directory and the journal of a part.
func (q *sequence) begin(endPrevious func() ending, clockJumped bool) (*recording, *store.Upload, error) {
	k, s, o := q.kind, q.seat, q.options
	r := &recording{seat: s, sequence: q, problems: component.NewProblems(s), endPrevious: endPrevious, boundary: boundary{seat: s, overlaps: endPrevious != nil}}
	r.images = make(chan []byte, maxWaitingImages)
	r.clock, r.clockJumps = q.newClock(clockJumped), make(chan struct{})
	q.update(func(s *state) {
		r.name, r.resumed = k.Library.reserve(q.seat.Room(), nextName(s.Parts, time.Now())), s.Recorded
		s.Parts = append(s.Parts, k.Ledger.NewPart(r.name))
	})
	r.folder = k.Library.begin(s.Room(), r.name, s.Log())
	if component.CopiesTrack(o) {
		r.participants = &participants{recording: r, only: newCopy(r)}
	} else if playable(o) && o["participantFiles"] != false {
		r.participants = &participants{recording: r, webm: o.Text("format") == "webm"}
	}
	target := k.Uploads.Foreign(o["credentials"])
	upload, err := k.Uploads.Begin(r.folder.path, store.Entry{
		Room: s.Room(), Component: s.ID(), Kind: "recording", Webhook: s.Webhook(), Mirror: r.folder.mirrorName,
		Prefix: path.Join(cmp.Or(o.Text("pathPrefix"), k.Prefix), s.Room(), r.name), Target: target, Local: target == nil && !k.Environment,
		Selection: q.expectJoin(), Alternative: q.alternativeImagePrefix(), Headers: q.partHeaders(),
	})
	if err != nil {
		r.folder.removeIfEmpty()
		k.Library.end(s.Room(), r.name)
	}
	return r, upload, err
}

// write records a part until ctx is done, and queues its upload.
func (q *sequence) write(ctx context.Context, r *recording, upload *store.Upload) (end ending) {
	defer func() {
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
	r.upload = upload
	r.record(ctx)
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
