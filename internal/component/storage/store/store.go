// Package store brings recordings to their destination and reports the outcome. A journal lies
// beside the files from before the first is written until the last is in the S3 bucket, so a
// restarted node continues what it did not finish.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Options configure Uploads.
type Options struct {
	Root        string  // FJ_RESOURCES_BASE_PATH
	Environment *Target // of the node; nil: none
	Google      GoogleURLs
	// Key seals the secrets in journals; nil: a key that is kept in a file below Root.
	Key     []byte
	OldKeys [][]byte // open the journals of earlier runs
	// SpareKey seals while that file can be neither read nor created. The next run must have it among OldKeys. It may be nil.
	SpareKey func() ([]byte, error)
	Report   func(Outcome)
	// Ending gets the last outcome before the journal is deleted, and Report gets it afterwards.
	Ending func(journal string, o Outcome)
	Logger *slog.Logger
	// Duration measures a recording of an Entry.Kind. It gets the paths of the files by their names, and may be nil.
	Duration func(kind string, files map[string]string) time.Duration
	// Stream finds an entry's own stream in a directory that streams share. It may be nil.
	Stream func(folder string, e Entry) (id string, x Extent)
	// Paused gets the streams that Resume finds unfinished, see Upload.Pause; nil: they are finished.
	Paused func(*Upload, Entry)
	// Conclusion reads the directory of an upload of KindSegments whose run has ended, see Upload.Conclude.
	Conclusion func(*Upload, Entry) (Conclusion, error)
	// Contested reports whether another recording may write under a KeyID of a component; nil: none does.
	Contested func(component, keyID string) bool
	// Allow is where the buckets of projects may be. Its zero value allows public addresses.
	Allow addressrule.Rule
	// IsProject reports whether a project exists or has existed; nil: none has. An ordinary folder can look like an id.
	IsProject func(project.ID) bool
}

// Uploads are the recordings of a node that have not reached their destination yet.
type Uploads struct {
	options Options
	keys    keyring
	group   *run.Group
	slots   slots
	guard   guard
	failed  atomic.Int64

	mu               sync.Mutex
	open             map[string]*Upload // by journal
	environmentFault error
}

// Upload is one recording, from its beginning until it has reached its destination.
type Upload struct {
	uploads  *Uploads
	journal  string // path
	entry    Entry
	follows  bool          // see Follow
	hadFiles bool          // when it was queued
	invalid  error         // why the journal cannot be used
	split    chan struct{} // see Split
	wake     chan struct{} // ends a backoff
	release  func()        // see Hold

	retained   atomic.Bool // see Retain
	sender     objectStore // see Send
	conclusion Conclusion  // see Conclude

	// guarded by uploads.mu
	writing     bool
	splitting   bool
	destination string    // store, bucket and prefix, once it is queued
	keys        []string  // see listedKeys, once it is queued
	failure     error     // of the last attempt
	failedAt    time.Time // of the last attempt
	refused     bool      // waiting does not fix failure
}

// New makes it. Uploads end with ctx, and continue after the next Resume.
func New(ctx context.Context, o Options) *Uploads {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Report == nil {
		o.Report = func(Outcome) {}
	}
	if o.Ending == nil {
		o.Ending = func(string, Outcome) {}
	}
	if o.Contested == nil {
		o.Contested = func(string, string) bool { return false }
	}
	if o.IsProject == nil {
		o.IsProject = func(project.ID) bool { return false }
	}
	return &Uploads{
		options: o, guard: newGuard(o.Allow.OrPublic()), keys: keyring{key: o.Key, older: o.OldKeys, spare: o.SpareKey, file: filepath.Join(o.Root, keyName)},
		group: run.NewGroup(ctx, "uploads", o.Logger), slots: slots{pools: map[string]*pool{}}, open: map[string]*Upload{},
	}
}

func (u *Uploads) newUpload(journal string) *Upload {
	return &Upload{uploads: u, journal: journal, split: make(chan struct{}), wake: make(chan struct{}, 1), release: func() {}}
}

// Folder is the directory of the recording's files.
func (up *Upload) Folder() string { return filepath.Dir(up.journal) }

// Log names the upload's room and directory.
func (up *Upload) Log() *slog.Logger {
	return up.uploads.options.Logger.With("room_id", up.entry.Room, "folder", up.Folder())
}

// Begin creates the directory and the journal of a recording. It reports a failure as the outcome.
func (u *Uploads) Begin(folder string, e Entry) (*Upload, error) {
	up := u.newUpload(filepath.Join(folder, journalStem+".json"))
	up.entry, up.writing = e, true
	up.entry.Began = time.Now()
	u.register(up, folder)
	err := MakeFolder(folder)
	if err == nil {
		up.release = Hold(folder)
		up.removeCompanions()
		for _, dir := range up.folders() { // so that they are reachable after a power loss
			err = cmp.Or(err, durable.SyncParents(dir, u.options.Root))
		}
	}
	if err == nil {
		err = up.write()
	}
	if err != nil {
		_ = os.Remove(folder) // if it is empty
		up.end(up.outcome(err))
		return nil, err
	}
	return up, nil
}

// folders are the directory, and its mirror if it has one.
func (up *Upload) folders() []string {
	if up.entry.Mirror == "" {
		return []string{up.Folder()}
	}
	return []string{up.Folder(), filepath.Join(up.uploads.options.Root, up.entry.Mirror)}
}

// register lists an upload as open, under a journal name that is not in use.
func (u *Uploads) register(up *Upload, folder string) {
	for n := 2; ; n++ {
		if _, err := os.Lstat(up.journal); err != nil && u.claim(up) {
			return
		}
		up.journal = filepath.Join(folder, fmt.Sprintf("%s-%d.json", journalStem, n))
	}
}

// claim reports false if another open upload has the journal's name.
func (u *Uploads) claim(up *Upload) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.open[up.journal] != nil {
		return false
	}

	u.open[up.journal] = up
	return true
}

// ErrNoMedia is the failure of a recording that has no files.
var ErrNoMedia = errors.New("no media was received")

// Continue says, before Finish, that the component continues in another directory.
func (up *Upload) Continue() { up.entry.Continued = true }

// Follow says, before Finish, that an earlier directory has the component's beginning. It is no failure if this one stays empty.
func (up *Upload) Follow() { up.follows = true }

// NoteProblem sets Outcome.Problem, before Finish. It writes a change to the journal, so that it outlasts a crash.
func (up *Upload) NoteProblem(text string) {
	if text != up.entry.Problem {
		up.entry.Problem = text
		_ = up.write() // a full disk ends the recording, which Finish reports
	}
}

// interrupted is the problem of a recording that its component did not finish.
const interrupted = "the recording was interrupted, because its node stopped abruptly"

// Finish says that nothing more is written, and queues the upload. failure is why the recording
// is incomplete, if it is; what was written is uploaded all the same.
func (up *Upload) Finish(failure error) {
	up.entry.Closed = true
	if o := &up.entry.Headers.Origin; o.Writer != "" && o.Ended == 0 {
		o.Ended = time.Now().UnixMilli()
	}

	for _, dir := range up.folders() { // for the names of the files. Their writer has synced their data.
		failure = cmp.Or(failure, durable.SyncFolder(dir))
	}
	if failure != nil {
		up.entry.Failure = failure.Error()
	}
	if !up.entry.Local {
		_ = up.write() // on a full disk the first version of the journal is enough
	}
	up.queue()
}

// queue ends a recording that has nothing to upload, and starts the upload of any other.
func (up *Upload) queue() {
	u, e := up.uploads, up.entry
	if up.invalid == nil && e.Kind != KindSegments {
		files, _ := up.files()
		up.hadFiles = len(files) > 0
		empty := up.empty()
		if empty || e.Local {
			o := up.outcome(nil)
			if empty && o.Err == nil {
				o.Err = ErrNoMedia
			}
			u.options.Ending(up.journal, o)
			if err := up.forget(empty && !e.Keep); err != nil {
				up.Log().Warn("Cannot delete the journal of a recording", "reason", err)
			}
			switch {
			case e.Failure == "" && ((e.Continued && e.Closed) || (empty && (e.Continued || up.follows))):
				up.Log().Info("Part of a recording finished")
			case o.Err != nil:
				up.Log().Warn("Recording failed", "reason", o.Err)
			default:
				up.Log().Info("Recording finished")
			}
			up.end(o)
			return
		}
	}
	destination, keys := up.bucketID()+e.Prefix, up.listedKeys()
	u.mu.Lock()
	up.keys = keys
	second := false
	for _, other := range u.open {
		second = second || other.destination == destination && !other.refused
	}
	up.writing, up.destination, up.failure, up.refused = false, destination, up.invalid, up.invalid != nil
	u.mu.Unlock()
	u.group.GoOwned("upload", nil, func(ctx context.Context) error {
		up.run(ctx, second)
		return nil
	})
}

// outcome describes the files on disk.
func (up *Upload) outcome(err error) Outcome {
	e := up.entry
	o := Outcome{Room: e.Room, Component: e.Component, Kind: e.Kind, Webhook: e.Webhook, Location: e.Mirror, Err: err}
	o.Part, o.Continued, o.Problem = filepath.Base(up.Folder()), e.Continued, e.Problem
	if o.Location == "" {
		o.Location, _ = filepath.Rel(up.uploads.options.Root, up.Folder())
	}
	if e.Selection.Only != "" {
		o.Location, o.File = filepath.Join(o.Location, e.Selection.Only), e.Selection.Only
	}
	var onDisk Extent
	o.Stream, onDisk = up.stream()
	if err == nil && e.Local && e.Keep {
		o.Extent = onDisk
	} else if err == nil {
		o.Extent = up.extent()
	}
	if o.Excepted = up.hasExcepted(); o.Excepted {
		o.NothingElse = !up.hadFiles
	}
	if err == nil && e.Failure != "" {
		o.Err = errors.New(e.Failure)
	}
	return o
}

// end reports the last outcome. The upload counts as pending until then, so that a node that
// stops still sends the notification.
func (up *Upload) end(o Outcome) {
	u := up.uploads
	defer func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.open, up.journal)
	}()
	up.release()
	u.options.Report(o)
}

// Resume continues with what earlier runs have left below some directories of the root. It
// must return before a component begins. repair is called for each recording that its
// component did not finish.
func (u *Uploads) Resume(repair func(folder string, e Entry) error, folders ...string) {
	journals, err := FindJournals(u.options.Root, folders...)
	if err != nil {
		u.options.Logger.Warn("Cannot look for all unfinished uploads", "reason", err)
	}
	var found []*Upload
	for _, journal := range journals {
		_ = run.Item("upload", journal, func() { found = append(found, u.load(journal)) })
	}
	slices.SortFunc(found, func(a, b *Upload) int { return a.entry.Began.Compare(b.entry.Began) })
	for _, up := range found {
		_ = run.Item("upload", up.journal, func() {
			up.release = Hold(up.Folder())
			up.Log().Info("Continuing with a recording of an earlier run")
			if up.invalid == nil && !up.entry.Closed {
				up.Continue()
				if err := repair(up.Folder(), up.entry); err != nil {
					up.Log().Warn("Cannot repair an interrupted recording", "reason", err)
				}
				isStream := up.entry.Kind == kindHLS || up.entry.Kind == KindSegments
				if isStream && up.entry.Component != "" && u.options.Paused != nil {
					u.options.Paused(up, up.entry)
					return
				}
				up.entry.Problem = component.JoinProblems(up.entry.Problem, interrupted)
			}
			u.claim(up) // no component has begun, so the name is free
			up.queue()
		})
	}
}

// load reads a journal and migrates it.
func (u *Uploads) load(journal string) *Upload {
	up := u.newUpload(journal)
	stale, err := up.read()
	if err == nil && up.entry.Version == 1 && up.entry.Keep {
		err = up.copyPlaylists()
	}
	if up.invalid = err; err == nil && stale {
		if err := up.write(); err != nil {
			up.Log().Warn("Cannot seal a journal with the current key", "reason", err)
		}
	}
	return up
}
