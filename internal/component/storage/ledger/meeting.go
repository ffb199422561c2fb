package ledger

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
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
	// Lacking says that the file lacks a part, or that another node may have recorded one.
	Lacking bool
	// Further tells Deliver the files of Result.Further.
	Further []File
}

// Result describes a meeting file.
type Result struct {
	Joined   []string      `json:"joined,omitempty"` // the parts that are whole in it
	Faults   string        `json:"faults,omitempty"` // what is missing of the others
	Absent   bool          `json:"absent,omitempty"` // the node of a part is down, and may return
	Size     int64         `json:"size,omitempty"`   // 0: no file was written
	Lacking  bool          `json:"-"`                // a part could not be read at all
	Duration time.Duration `json:"duration,omitempty"`

	// These are new in meeting-2.
	Began   int64  `json:"began,omitempty"` // the time of position 0 in Unix nanoseconds; 0: unknown
	Notes   string `json:"notes,omitempty"` // on gaps and overlaps
	Further []File `json:"further,omitempty"`
	// Late says that the file has only parts which have appeared after the recording's own file was final.
	Late   bool     `json:"late,omitempty"`
	Basis  int      `json:"basis,omitempty"`  // Manifest.basis of the job
	Missed []string `json:"missed,omitempty"` // see Manifest
}

// File is a file beside the meeting file, with what cannot be at its time in that.
type File struct {
	Name     string        `json:"name"` // in the directory of the job's part
	Key      string        `json:"key"`
	Began    int64         `json:"began"`
	Duration time.Duration `json:"duration"`
	Size     int64         `json:"size"`
	Note     string        `json:"note"`               // why it exists, and when it begins
	Location string        `json:"location,omitempty"` // as in store.Outcome; "": it is being delivered
}

// Joiner makes meeting files.
type Joiner interface {
	// Join writes the file.
	Join(context.Context, Job) (Result, error)
	// Deliver brings it and the further files to their destination, and passes an outcome of MeetingKind for each to Ledger.Settle.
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
	// Silent names the nodes that may have continued the recording, and Held is the Result.Joined of a file
	// that was delivered meanwhile. Both are new in meeting-2.
	Silent []string `json:"silent,omitempty"`
	Held   []string `json:"held,omitempty"`

	arrived *store.Outcome // of the meeting file, while further files are being delivered
	order   string
	joining bool
	retryAt time.Time
}

// Expect says that a recording has a meeting file, before this node writes a part of it. order is
// what Joiner needs to know, and may have secrets. requested is for Manifest.Requested. It waits for the disk.
func (l *Ledger) Expect(room, component string, parts []Part, order string, requested ...string) {
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	e, _ := l.learn(Manifest{Room: room, Component: component, Parts: parts, Requested: requested})
	e.Meeting = &meeting{order: order, Silent: cmp.Or(e.Meeting, &meeting{}).Silent}
	l.publish(e)
}

// AwaitsJoin reports whether a part belongs to a meeting file that has not reached its destination.
func (l *Ledger) AwaitsJoin(room, part string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.byRoom[room] {
		if e.Meeting != nil && !e.closed() && slices.ContainsFunc(e.Parts, func(p Part) bool { return p.Name == part }) {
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
	for _, e := range l.index.active() {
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
	job := Job{Manifest: e.Manifest, Order: m.order, Part: e.finalPart(), Partial: overdue || warns}
	inDoubt := len(m.Silent) > 0 && !e.Warned // after a warning, the key may have this recording's partial file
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
		if result.Absent && overdue {
			result.Absent, result.Missed = false, job.without(result.Joined)
		}
		result.Basis, result.Late = job.basis(), job.latePart() != "" && len(job.Joined) > 0
		if ctx.Err() == nil && l.joined(e, m, job.Partial, overdue, result, err) {
			job.Lacking, job.Further = result.Lacking || inDoubt, slices.Clone(result.Further)
			l.options.Joiner.Deliver(job)
		}
		finished = true
		return nil
	})
}

// joined takes the result of an attempt, and reports whether there is a file to deliver.
func (l *Ledger) joined(e *entry, m *meeting, partial, overdue bool, r Result, failure error) bool {
	defer l.Flush()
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
		m.Result, m.arrived = r, nil
		l.write(e)
		return true
	case !r.Absent || partial:
		l.conclude(e, r, store.Outcome{})
	}
	return false
}

// settleMeeting takes the outcome of Joiner.Deliver.
func (l *Ledger) settleMeeting(o store.Outcome) {
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[o.Component]
	switch o.Kind = kind; {
	case e == nil || e.Meeting == nil: // the list of parts was lost
		l.report(o)
	case o.Retrying:
		o.Webhook, o.Problem = e.webhook, e.outcome().Problem
		l.tellJoiner(e.Meeting.order, Result{}, o)
		l.report(o)
	case o.Err != nil:
		l.conclude(e, Result{Faults: o.Err.Error()}, store.Outcome{})
	default:
		l.arrived(e, o)
	}
}

// arrived concludes when the last file of a result has reached its destination. l.mu is held.
func (l *Ledger) arrived(e *entry, o store.Outcome) {
	m := e.Meeting
	r := m.Result
	if i := slices.IndexFunc(r.Further, func(f File) bool { return f.Name == o.File }); i >= 0 {
		r.Further[i].Location, r.Further[i].Key = o.Location, cmp.Or(o.Key, r.Further[i].Key)
		l.write(e)
	} else {
		m.arrived = &o
	}

	if m.arrived == nil || slices.ContainsFunc(r.Further, func(f File) bool { return f.Location == "" }) {
		return // if a restart has lost an outcome, the join is repeated
	}

	// A part has appeared meanwhile, on this node or on another, so the file was only a preliminary one.
	if r.Size == 0 || (!r.Absent && r.Basis != 0 && r.Basis < e.basis()) {
		e.Manifest, m.Result = e.merged(Manifest{Room: e.Room, Component: e.Component, Key: m.arrived.Key}), Result{}
		l.publish(e)
		return
	}
	l.conclude(e, r, *m.arrived)
}

// conclude notifies. file is the outcome of the delivery, if there was one. l.mu is held.
func (l *Ledger) conclude(e *entry, r Result, file store.Outcome) {
	o, order := e.outcome(), e.Meeting.order
	if file.Location != "" {
		o.Location, o.Uploaded, o.Address = file.Location, file.Uploaded, ""
		o.Extent = store.Extent{Duration: r.Duration, Size: r.Size}
	}
	switch o.Retrying = r.Absent; {
	case r.Faults != "" && (o.Err == nil || errors.Is(o.Err, store.ErrNoMedia)):
		o.Err = errors.New(r.Faults)
	case r.Faults != "":
		o.Err = errors.New(o.Err.Error() + "; " + r.Faults)
	case o.Err == nil && r.Size == 0:
		o.Err = store.ErrNoMedia
	}
	o.Key, o.Problem = file.Key, component.JoinProblems(r.Notes, o.Problem)
	l.tellJoiner(order, r, o)
	for _, f := range slices.Backward(r.Further) { // first, because the text may be cut
		o.Problem = component.JoinProblems(f.Note+": "+f.Location, o.Problem)
	}

	switch {
	case r.Size == 0:
	case o.Retrying:
		e.Manifest = e.merged(Manifest{Room: e.Room, Component: e.Component, Key: file.Key})
	case len(e.Meeting.Silent) > 0:
		e.Manifest, e.Meeting.Held = e.merged(Manifest{Room: e.Room, Component: e.Component, Key: file.Key}), r.Joined
		e.idleSince = time.Time{}
	default:
		e.Manifest = e.merged(Manifest{Room: e.Room, Component: e.Component, Joined: r.Joined})
	}
	e.Missed = union(e.Missed, r.Missed)
	l.notify(e, o)
	l.releaseJoined(e.Manifest)
}
