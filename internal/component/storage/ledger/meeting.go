package ledger

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// A recording with a meeting file has one more step before its notification. Each part leaves its
// composed file on its disk. The node that notifies joins those files, and delivers the result. All
// nodes delete the composed files only when Manifest.Joined says that this has succeeded, so the
// step can be repeated after any crash.
//
// While the node of a part is down, the other parts are delivered after continueWait, with a warning.
// The whole file replaces that one if the node returns within missingWait.

// MeetingKind is the store.Entry.Kind of a meeting file.
const MeetingKind = "meeting"

// joinRetry is the backoff after a failure to read the parts or to write the file.
const joinRetry = 10 * time.Second

// Job asks for the meeting file of a recording.
type Job struct {
	Manifest
	Order string // see Expect
	Part  string // this node's, whose directory gets the file
	// Partial allows a file without the parts whose nodes are down.
	Partial bool
	// Lacking tells Deliver that the file lacks a part.
	Lacking bool
}

// Result describes a meeting file.
type Result struct {
	Joined   []string      `json:"joined,omitempty"` // the parts that are whole in it
	Faults   string        `json:"faults,omitempty"` // what is missing of the others
	Absent   bool          `json:"absent,omitempty"` // the node of a part is down, and may return
	Size     int64         `json:"size,omitempty"`   // 0: no file was written
	Lacking  bool          `json:"-"`                // a part could not be read at all
	Duration time.Duration `json:"duration,omitempty"`
}

// Joiner makes meeting files.
type Joiner interface {
	// Join writes the file.
	Join(context.Context, Job) (Result, error)
	// Deliver brings it to its destination, and passes an outcome of MeetingKind to Ledger.Settle.
	Deliver(Job)
	// Release deletes the composed file of a part, if this node has it.
	Release(room, part string)
	// Notified learns of each notification, and must not block.
	Notified(order string, r Result, o store.Outcome)
}

// meeting is the state of that step.
type meeting struct {
	Order  []byte `json:"order"`           // sealed
	Result Result `json:"result,omitzero"` // of the file that is being delivered

	order   string
	joining bool
	retryAt time.Time
}

// Expect says that a recording has a meeting file, before this node writes a part of it. order is
// what Joiner needs to know, and may have secrets.
func (l *Ledger) Expect(room, component string, parts []Part, order string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, _ := l.merge(Manifest{Room: room, Component: component, Parts: parts})
	e.Meeting = &meeting{order: order}
	l.publish(e)
}

// AwaitsJoin reports whether a part belongs to a meeting file that has not reached its destination.
func (l *Ledger) AwaitsJoin(room, part string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.byRoom[room] {
		if e.Meeting != nil && slices.ContainsFunc(e.Parts, func(p Part) bool { return p.Name == part }) {
			return true
		}
	}
	return false
}

// Joining is the number of meeting files that this node writes or is about to write. It leaves out
// those that wait for another node or for a retry.
func (l *Ledger) Joining() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if m := e.Meeting; m != nil && (m.joining || m.retryAt.IsZero() && e.notifies() && e.Last != "" && e.settled()) {
			n++
		}
	}
	return n
}

// startJoin is called with l.mu held.
func (l *Ledger) startJoin(e *entry, idle time.Duration, now time.Time) {
	m := e.Meeting
	if m.joining || now.Before(m.retryAt) || l.joins == nil || l.stopping || l.leaving && e.Last == "" {
		return
	}
	overdue, warns := idle >= missingWait, idle >= continueWait && !e.Warned
	job := Job{Manifest: e.Manifest, Order: m.order, Part: cmp.Or(e.Last, e.Newest()), Partial: overdue || warns}
	m.retryAt = now
	m.joining = l.joins.GoOwned("join", nil, func(ctx context.Context) error {
		finished := false
		defer func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			m.joining = false
			if !finished {
				m.retryAt = time.Now().Add(joinRetry)
			}
		}()

		var result Result
		err := l.joins.Try("meeting file", func() (err error) { // the parts stay on disk, so they would end every later run too
			result, err = l.options.Joiner.Join(ctx, job)
			return err
		})
		result.Absent = result.Absent && !overdue
		if ctx.Err() == nil && l.joined(e, m, job.Partial, overdue, result, err) {
			job.Lacking = result.Lacking
			l.options.Joiner.Deliver(job)
		}
		finished = true
		return nil
	})
}

// joined takes the result of an attempt, and reports whether there is a file to deliver.
func (l *Ledger) joined(e *entry, m *meeting, partial, overdue bool, r Result, failure error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case e.Meeting != m: // the recording has continued on this node
	case failure != nil:
		l.options.Logger.Warn("Cannot write the meeting file; the parts stay on disk", "room_id", e.Room, "component_id", e.Component, "reason", failure)
		if m.retryAt = time.Now().Add(joinRetry); overdue || !e.Warned {
			l.conclude(e, Result{Faults: "cannot write the meeting file: " + failure.Error(), Absent: !overdue}, store.Outcome{})
		}
	case r.Size > 0:
		m.Result = r
		l.write(e)
		return true
	case !r.Absent || partial:
		l.conclude(e, r, store.Outcome{})
	}
	return false
}

// settleMeeting takes the outcome of Joiner.Deliver.
func (l *Ledger) settleMeeting(o store.Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[o.Component]
	switch o.Kind = kind; {
	case e == nil || e.Meeting == nil: // the list of parts was lost
		l.options.Report(o)
	case o.Retrying:
		o.Webhook, o.Problem = e.webhook, e.outcome().Problem
		l.options.Joiner.Notified(e.Meeting.order, Result{}, o)
		l.options.Report(o)
	case o.Err != nil:
		l.conclude(e, Result{Faults: o.Err.Error()}, store.Outcome{})
	default:
		l.conclude(e, e.Meeting.Result, o)
	}
}

// conclude notifies. file is the outcome of the delivery, if there was one. l.mu is held.
func (l *Ledger) conclude(e *entry, r Result, file store.Outcome) {
	o, order := e.outcome(), e.Meeting.order
	if file.Location != "" {
		o.Location, o.Uploaded, o.Address = file.Location, file.Uploaded, ""
	}
	switch o.Retrying = r.Absent; {
	case r.Faults != "" && (o.Err == nil || errors.Is(o.Err, store.ErrNoMedia)):
		o.Err = errors.New(r.Faults)
	case r.Faults != "":
		o.Err = errors.New(o.Err.Error() + "; " + r.Faults)
	case o.Err == nil && r.Size == 0:
		o.Err = store.ErrNoMedia
	}
	l.options.Joiner.Notified(order, r, o)
	if o.Retrying {
		e.Manifest = e.merged(Manifest{Room: e.Room, Component: e.Component, Key: file.Key})
	}
	if !o.Retrying && r.Size > 0 {
		e.Manifest = e.merged(Manifest{Room: e.Room, Component: e.Component, Joined: r.Joined})
	}
	l.notify(e, o)
	l.releaseJoined(e.Manifest) // after the notification is stored, because a repeated join needs the files
}

func (l *Ledger) releaseJoined(m Manifest) {
	for _, part := range m.Joined {
		l.options.Joiner.Release(m.Room, part)
	}
}
