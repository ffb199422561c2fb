package component

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu"
)

// meetingState says which meeting a component writes. It is the format by-meeting-1. Its ends are those of NoteEnd.
type meetingState struct {
	After  int64     `json:"after,omitzero"`  // the end that precedes the meeting; 0: it is the first
	Passed int64     `json:"passed,omitzero"` // the last end before the first meeting had a track
	Began  time.Time `json:"began,omitzero"`  // see OutputName
	// State is what ByMeeting.Write has saved.
	State json.RawMessage `json:"state,omitzero"`
}

// meetingField has the meetingState in a saved state.
const meetingField = "meeting"

// isIdle reports whether a meeting has ended, and the next has not begun.
func (st meetingState) isIdle() bool { return st.After != 0 && st.Began.IsZero() }

// text leaves the state of the first meeting at the top. It hides that of a later one, because a node that knows no
// meetings would add those parts to the first.
func (st meetingState) text() json.RawMessage {
	if st.After == 0 && st.Passed == 0 {
		return st.State
	}

	fields := map[string]json.RawMessage{}
	if st.After == 0 {
		_ = json.Unmarshal(st.State, &fields) // nothing may have been saved yet
		st.State = nil
	}
	fields[meetingField], _ = json.Marshal(st) // plain data
	text, _ := json.Marshal(fields)
	return text
}

func readMeeting(text json.RawMessage) (st meetingState) {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(text, &fields) // Seat.Restore reports a damaged state
	_ = json.Unmarshal(fields[meetingField], &st)
	if st.After == 0 {
		st.State = text
	}
	return st
}

// meetingRun is one call of ByMeeting.Write.
type meetingRun struct {
	whole, seat *Seat           // of the component, and of the meeting
	ctx         context.Context //nolint:containedctx // that of the meeting
	after       int64
	done        chan struct{}
	endedAt     atomic.Pointer[time.Time] // nil while the meeting lasts

	mu    sync.Mutex
	state meetingState
}

func (q *meetings) newRun(ctx context.Context) *meetingRun {
	whole := q.seat
	m := &meetingRun{whole: whole, after: q.state.After, state: q.state, done: make(chan struct{})}
	s := &Seat{
		Selector: whole.Selector, Lives: whole.Lives, Output: q.output(), membership: whole.membership,
		options: whole.options, log: whole.log, problem: whole.problem, meeting: m,
	}

	s.options.Set = func(property string, v any) {
		if !m.hasEnded() {
			whole.Set(property, v)
		}
	}
	if !q.overlaps {
		s.options.Predecessor = nil
	}
	if !q.resumed { // its result must not name the problems of another meeting, nor take its tracks for late
		s.problem, s.options.Requested = &problemProperty{}, time.Time{}
		showSecretProblem(s, q.options)
	}

	whole.mu.Lock()
	s.joined, s.began = cmp.Or(q.since, whole.joined), whole.began
	whole.mu.Unlock()

	m.seat, m.ctx = s, s.begin(ctx)
	return m
}

func (m *meetingRun) start(write func(context.Context, *Seat, Options) error, o Options) {
	work := func(context.Context) error {
		defer close(m.done)
		defer m.seat.cancel(nil)
		m.seat.work(m.ctx, func(ctx context.Context) error { return write(ctx, m.seat, o) })
		return nil
	}
	if !m.whole.Go("meeting", work) { // the component has been stopped, and the meeting must still report its end
		_ = work(m.ctx)
	}
}

// end makes the meeting complete its files. It saves nothing from then on.
func (m *meetingRun) end(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endedAt.Store(&at)
	m.seat.cancel(nil)
}

// hasEnded and has also take nil, for the endpoint of a whole component.
func (m *meetingRun) hasEnded() bool { return m != nil && m.endedAt.Load() != nil }

// has keeps the next meeting's tracks from one that completes its files.
func (m *meetingRun) has(t *sfu.Track) bool {
	return !m.hasEnded() || t.Created().Before(*m.endedAt.Load())
}

func (m *meetingRun) save(text json.RawMessage) {
	m.change(func(st *meetingState) { st.State = text })
}

func (m *meetingRun) pass(end int64) {
	m.change(func(st *meetingState) { st.Passed = end })
}

func (m *meetingRun) change(do func(*meetingState)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.hasEnded() {
		do(&m.state)
		saveText(m.whole, m.state.text())
	}
}

// stateIn is what a saved state has of this meeting.
func (m *meetingRun) stateIn(text json.RawMessage) json.RawMessage {
	if st := readMeeting(text); st.After == m.after {
		return st.State
	}
	return nil
}
