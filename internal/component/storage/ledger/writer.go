package ledger

import (
	"encoding/json"
	"os"
	"slices"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Nothing waits for the disk under Ledger.mu. A change only adds a task to the next batch, and one writer at a time
// commits a batch. For each recording it sends the notifications, then stores the entry, and then deletes the composed
// files. So a crash may repeat a step, but skips none. Other nodes learn only of what has been committed.

// maxParallel is how many tasks of a batch wait for the disk at once.
const maxParallel = 64

// batch has the tasks that are committed together.
type batch struct {
	tasks  map[string]*task // by component
	done   chan struct{}
	failed atomic.Bool // an entry is not on disk
}

// task is the disk work for one recording.
type task struct {
	notices  []func()
	changed  bool
	snapshot *entry // of a changed entry; nil: it has expired
	releases []func()
}

// taskOf is called with l.mu held.
func (l *Ledger) taskOf(component string) *task {
	if l.pending == nil {
		l.pending = &batch{tasks: map[string]*task{}, done: make(chan struct{})}
		l.newest = l.pending
	}
	if l.pending.tasks[component] == nil {
		l.pending.tasks[component] = &task{}
	}
	return l.pending.tasks[component]
}

// write has the next batch store an entry. l.mu is held.
func (l *Ledger) write(e *entry) {
	if e.done() {
		e.Meeting = nil
	}
	l.taskOf(e.Component).changed = true
}

// report has the next batch call Options.Report. l.mu is held.
func (l *Ledger) report(o store.Outcome) {
	t := l.taskOf(o.Component)
	t.notices = append(t.notices, func() { l.options.Report(o) })
}

// tellJoiner has the next batch call Joiner.Notified. l.mu is held.
func (l *Ledger) tellJoiner(order string, r Result, o store.Outcome) {
	t := l.taskOf(o.Component)
	r.Further = slices.Clone(r.Further)
	t.notices = append(t.notices, func() { l.options.Joiner.Notified(order, r, o) })
}

// releaseJoined has the next batch delete the composed files that a meeting file has. l.mu is held.
func (l *Ledger) releaseJoined(m Manifest) {
	t := l.taskOf(m.Component)
	for _, part := range m.Joined {
		t.releases = append(t.releases, func() { l.options.Joiner.Release(m.Room, part) })
	}
}

// Flush returns when all changes so far are on disk.
func (l *Ledger) Flush() {
	l.mu.Lock()
	b := l.newest
	l.mu.Unlock()
	if b == nil {
		return
	}

	select {
	case <-b.done:
	case l.writing <- struct{}{}:
		defer func() { <-l.writing }()
		if l.take(b) {
			l.commit(b)
		}
	}
}

// take closes a batch to further changes. It reports false if another writer has committed it.
func (l *Ledger) take(b *batch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending != b {
		return false
	}

	l.pending = nil
	for id, t := range b.tasks {
		if e := l.entries[id]; e != nil && t.changed {
			t.snapshot = e.clone()
		}
	}
	return true
}

// clone copies what the ledger changes in place.
func (e *entry) clone() *entry {
	c := *e
	if e.Meeting != nil {
		c.Meeting = new(*e.Meeting)
		c.Meeting.Result.Further = slices.Clone(e.Meeting.Result.Further)
	}
	return &c
}

func (l *Ledger) commit(b *batch) {
	defer close(b.done)
	stores := false
	for _, t := range b.tasks {
		stores = stores || t.snapshot != nil
	}
	if stores {
		l.hold()
	}

	var tasks run.Parallel
	tasks.SetLimit(maxParallel)
	for id, t := range b.tasks {
		tasks.Go(func() error {
			if !l.perform(id, t) {
				b.failed.Store(true)
			}
			return nil
		})
	}
	_ = tasks.Wait() // perform catches panics

	if stores {
		if err := durable.SyncFolder(l.dir()); err != nil {
			l.options.Logger.Warn("Cannot store the lists of recordings' parts", "reason", err)
			b.failed.Store(true)
		}
	}

	for id, t := range b.tasks {
		for _, release := range t.releases {
			_ = run.Item("recording", id, release)
		}
	}
	b.tasks = nil
}

// perform does a task up to the sync of the folder, and reports whether it has succeeded.
func (l *Ledger) perform(id string, t *task) bool {
	var err error
	panicked := run.Item("recording", id, func() {
		for _, notice := range t.notices {
			notice()
		}

		if t.snapshot != nil {
			err = l.store(t.snapshot)
		} else if t.changed {
			_ = os.Remove(l.file(id)) // most recordings have no file
		}
	})

	if err != nil {
		l.options.Logger.Warn("Cannot store the list of a recording's parts", "room_id", t.snapshot.Room, "reason", err)
	}
	if panicked != nil {
		t.releases = nil
		l.withhold(id)
	}
	return err == nil && panicked == nil
}

// withhold keeps a manifest from the other nodes after a panic, so that the next start repeats its notification.
func (l *Ledger) withhold(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.entries[id]; e != nil {
		e.withheld = true
	}
}

// store replaces the file of a snapshot. Its new name is durable only after a sync of the folder.
func (l *Ledger) store(e *entry) (err error) {
	if e.webhook != "" && !e.done() {
		e.Webhook, err = l.options.Uploads.Seal(e.webhook)
	}
	if e.Meeting != nil && err == nil {
		e.Meeting.Order, err = l.options.Uploads.Seal(e.Meeting.order)
	}
	if err != nil { // the earlier file has the secrets that this one would lack
		return err
	}

	text, _ := json.Marshal(e) // strings, booleans and a time of the clock
	return durable.WriteFileOfMany(l.file(e.Component), text, 0o600)
}
