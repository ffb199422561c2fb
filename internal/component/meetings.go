package component

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu"
)

// LeaveTime is how long after NoteEnd the tracks of that meeting may still arrive. One that outlasts it, such as an
// encoder's, belongs to the next meeting.
const LeaveTime = 2 * time.Second

// afterMark separates the component's id from the end of the previous meeting in an OutputName.ID.
const afterMark = "_after_"

// OutputName tells what a component has written in one meeting from what it writes in others.
type OutputName struct {
	// ID takes the place of the component's id in journals, lists of parts and reports. For the first meeting it is that id.
	ID string
	// Began is when the media of a later meeting arrived, and zero for the first.
	Began time.Time
}

// IDOf is the id of the component that has written the output with an OutputName.ID.
func IDOf(output string) string {
	id, _, _ := strings.Cut(output, afterMark)
	return id
}

// NoteEnd says when a host or the backend has last ended a meeting that the component was in, in Unix microseconds.
func (m *membership) NoteEnd(at int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at > m.lastEnd {
		m.lastEnd = at
		m.change()
	}
}

func (m *membership) latestEnd() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lastEnd
}

// ByMeeting gives each meeting of a room its own files.
//
// Write gets an endpoint for each meeting, with its own OutputName, saved state and problems. To Write, the end of that
// meeting looks like the deletion of the component. The next meeting begins when media arrive.
type ByMeeting struct {
	Write func(context.Context, *Seat, Options) error
	// EmptyWait is how long the component waits between meetings while the room has no track; nil or 0: without a limit.
	// resumed says that the run has begun between two, so publishers may have to reconnect.
	EmptyWait func(resumed bool) time.Duration
	Progress  Reporter
}

// meetings are those of one run of a component. Only the goroutine of ByMeeting.Run uses it.
type meetings struct {
	ByMeeting
	seat    *Seat
	options Options

	state      meetingState
	endAtStart int64 // the last one before this run
	overlaps   bool  // with the previous run
	resumed    bool  // no meeting has ended in this run
	// endedAt and since are when this run has learned of the last end, on both clocks. They are zero before that.
	endedAt time.Time
	since   int64
}

// Run is the whole of Kind.Run, for a kind that is an Overlapper.
func (b ByMeeting) Run(ctx context.Context, s *Seat, o Options) error {
	q := &meetings{ByMeeting: b, seat: s, options: o, endAtStart: s.latestEnd(), overlaps: s.Overlapping(), resumed: true}
	q.state = readMeeting(s.continuity.previousState())

	// An overlap serves only a meeting that continues. Otherwise both runs might begin the next one.
	if q.overlaps && (q.state.isIdle() || q.hasEnded()) {
		s.TakeOver()
		q.state, q.overlaps = readMeeting(s.continuity.previousState()), false
	}

	for {
		if q.state.isIdle() && !q.awaitMeeting(ctx) {
			q.reportEnd(ctx)
			return nil
		}
		if continues, err := q.write(ctx); !continues {
			return err
		}
	}
}

func (q *meetings) hasEnded() bool { return q.seat.latestEnd() > max(q.state.After, q.state.Passed) }

func (q *meetings) output() OutputName {
	if q.state.After == 0 {
		return OutputName{ID: q.seat.ID()}
	}
	return OutputName{ID: fmt.Sprint(q.seat.ID(), afterMark, q.state.After), Began: q.state.Began}
}

func (q *meetings) report(p Progress) {
	p.Component = q.output().ID
	q.Progress.Report(Decode(q.options, Output{}).Egress, p)
}

// reportEnd is for a component that ends between two meetings.
func (q *meetings) reportEnd(ctx context.Context) {
	if !q.seat.Suspended() {
		q.report(Progress{Stage: Ended, NoMedia: true, Err: Failure(ctx)})
	}
}

// write runs the present meeting, and reports whether the component outlasts it. The files are then completed in the
// background, so that the next meeting does not wait for them.
func (q *meetings) write(ctx context.Context) (continues bool, _ error) {
	m := q.newRun(ctx)
	mayHaveMedia := q.state.After != 0 || len(q.seat.continuity.previousState()) > 0
	if mayHaveMedia && q.hasEnded() { // while no run was active, so this one has none of its tracks
		q.complete(m, time.Time{})
		m.start(q.Write, q.options)
		return true, nil
	}

	m.start(q.Write, q.options)
	for {
		tracks, changed := q.seat.subscribed()
		mayHaveMedia = mayHaveMedia || len(tracks) > 0
		switch {
		case !q.hasEnded() || m.ctx.Err() != nil:
		case mayHaveMedia:
			q.complete(m, time.Now())
			return true, nil
		default: // there is nothing to complete, and the next meeting can have the requested names
			q.state.Passed = q.seat.latestEnd()
			m.pass(q.state.Passed)
		}

		select {
		case <-m.done:
			return false, Failure(m.ctx)
		case <-changed:
		}
	}
}

// becomeIdle follows an end.
func (q *meetings) becomeIdle() {
	end := q.seat.latestEnd()
	q.state, q.since = meetingState{After: end}, q.seat.Now()

	tracksHaveLeft := end == q.endAtStart && time.Since(time.UnixMicro(end)) > LeaveTime
	if !tracksHaveLeft {
		q.endedAt = time.Now()
	}
}

// complete ends a meeting, which keeps the tracks that were published before a time.
func (q *meetings) complete(m *meetingRun, at time.Time) {
	q.becomeIdle()
	q.report(Progress{Stage: Active, Idle: true, Completes: m.seat.Output.ID}) // first, or the meeting's end would count as the egress's
	m.end(at)
	q.seat.Set("problem", nil)
	q.seat.Set(Waiting, nil)

	q.seat.TakeOver()
	if last := readMeeting(q.seat.continuity.previousState()); last.After >= q.state.After { // that run may have begun the next meeting
		q.state = last
	}
	q.overlaps, q.resumed = false, false
	saveText(q.seat, q.state.text())
}

// awaitMeeting reports whether media have arrived before the component's end.
func (q *meetings) awaitMeeting(ctx context.Context) bool {
	q.report(Progress{Stage: Active, Idle: true})
	for !q.awaitMedia(ctx) {
		if ctx.Err() != nil || !q.hasEnded() {
			return false
		}

		q.becomeIdle()
		saveText(q.seat, q.state.text())
	}

	q.state.Began = time.Now()
	saveText(q.seat, q.state.text())
	q.report(Progress{Stage: Active})
	return true
}

// awaitMedia reports false after a further end, after EmptyWait, and when ctx is done.
func (q *meetings) awaitMedia(ctx context.Context) bool {
	s := q.seat
	listening, stop := context.WithCancel(ctx)
	defer stop()
	defer s.Set(Waiting, nil)

	var readers Readers
	var gaveUp <-chan time.Time // nil while the component has a reason to stay
	arrived := make(chan struct{}, 1)
	for {
		tracks, changed := s.subscribed()
		if q.hasEnded() {
			return false
		}
		readers.Follow(tracks, s.Permits, func(t *sfu.Track) *sfu.Tap {
			q.listen(listening, t, arrived)
			return nil
		})

		var limit time.Duration
		if len(tracks) == 0 && q.EmptyWait != nil {
			limit = q.EmptyWait(q.resumed)
		}
		switch {
		case limit > 0 && gaveUp == nil:
			gaveUp = time.After(limit)
			s.Set(Waiting, true)
		case limit == 0 && gaveUp != nil:
			gaveUp = nil
			s.Set(Waiting, nil)
		}

		select {
		case <-arrived:
			return true
		case <-ctx.Done():
			return false
		case <-gaveUp:
			return false
		case <-changed:
		}
	}
}

// listen wakes arrived when a track has media of the next meeting.
func (q *meetings) listen(listening context.Context, t *sfu.Track, arrived chan struct{}) {
	s := q.seat
	options, delay := sfu.TapOptions{Packets: maxQueued, Since: max(1, q.since)}, time.Duration(0)
	if t.Created().Before(q.endedAt) {
		options.Since, delay = 0, LeaveTime-time.Since(q.endedAt)
	}

	s.Go("listen", func(ctx context.Context) error {
		if !s.Permits(t) || (delay > 0 && !run.Sleep(listening, delay)) {
			return nil
		}

		tap := t.Tap(options)
		defer tap.Close()
		if _, err := tap.Read(listening); err == nil {
			run.Wake(arrived)
			run.Sleep(ctx, maxStartDelay) // without any tap, another node would stop sending the track
		}
		return nil
	})
}
