package recording

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// journalSpace is what Deliver needs. Its failure is final, so the join waits for that space.
const journalSpace = 1 << 20

// Joiner implements ledger.Joiner.
type Joiner struct {
	Library *Library
	Uploads *store.Uploads
	// Open opens a file on any node's disk, and Responds reports whether Open asks a node.
	Open     func(ctx context.Context, room, part, name string) (io.ReadSeekCloser, error)
	Responds func(node string) bool
	// Space returns the bytes that a new file may take, and those that are left in all.
	Space    func() (spare, free uint64)
	Progress component.Reporter
	Logger   *slog.Logger
}

func readOrder(text string) (d order) {
	_ = json.Unmarshal([]byte(text), &d) // this package has written it, and its seal is intact
	return d
}

func (j Joiner) target(d order) *store.Target {
	return cmp.Or(j.Uploads.Foreign(d.Options.Credentials), j.Uploads.Environment())
}

// inputs are the composed files of a recording that can be read, and why others are missing.
type inputs struct {
	parts   []string
	sources []meetingfile.Source
	size    int64
	faults  []string
	absent  bool // the node of one is down
}

// noteFaults adds the faults of a join, and returns the parts that are whole in its file.
func (in *inputs) noteFaults(result meetingfile.Result) (whole []string) {
	for i, fault := range result.Faults {
		if fault != nil {
			in.faults = append(in.faults, fmt.Sprintf("the meeting file lacks media of %s: %v", in.parts[i], fault))
		} else {
			whole = append(whole, in.parts[i])
		}
	}
	return whole
}

// Join implements ledger.Joiner.
func (j Joiner) Join(ctx context.Context, job ledger.Job) (r ledger.Result, err error) {
	in := j.find(ctx, job)
	r.Lacking = len(in.faults) > 0
	defer func() { r.Absent, r.Faults = in.absent, strings.Join(in.faults, "; ") }()
	if in.absent && !job.Partial || len(in.sources) == 0 {
		return r, nil
	}
	d, f := readOrder(job.Order), j.Library.begin(job.Room, job.Part, j.Logger)
	defer j.Library.end(job.Room, job.Part)
	defer f.removeIfEmpty()
	files := drafts{first: filepath.Join(f.path, d.name()+unfinishedSuffix)}
	defer files.remove()
	result, err := j.write(ctx, job, in, &files)
	if err != nil {
		return r, err
	}
	if result.WebM {
		job.Order = asWebM(job.Order)
		d = readOrder(job.Order)
	}
	if r.Joined = in.noteFaults(result); len(result.Files) == 0 {
		return r, nil
	}

	// Deliver and exportKey read the recording's end from the file. After a failure they get a later time, which spares more.
	_ = os.Chtimes(files.first, time.Time{}, endOf(result.Files))

	list := describeFiles(job, result.Files)
	for i := range list {
		if list[i].Size, err = f.keep(files.name(i), list[i].Name); err != nil {
			return r, err
		}
		if i == 0 {
			list[i].Key = j.Library.exportKey(nameOf(job, time.Time{}), j.foldersOf(job)...)
		}
		if j.target(d) == nil && d.Path != "" {
			if err := j.Library.export(f, list[i].Name, list[i].Key); err != nil {
				in.faults = append(in.faults, err.Error())
			}
		}
	}

	r.Began, r.Duration, r.Size, r.Further = list[0].Began, list[0].Duration, list[0].Size, list[1:]
	r.Notes = component.JoinProblems(result.Notes...)
	return r, nil
}

func (j Joiner) foldersOf(job ledger.Job) []string {
	dirs := j.Library.find(job.Room, job.Part)
	for _, p := range job.Parts {
		dirs = append(dirs, j.Library.find(job.Room, p.Name)...)
	}
	return dirs
}

// write needs as much space as the parts have. On a disk without it, the composed file of a
// recording with one part becomes the meeting file: it plays, but some players seek slowly in it.
func (j Joiner) write(ctx context.Context, job ledger.Job, in inputs, files *drafts) (r meetingfile.Result, err error) {
	o := readOrder(job.Order).Options
	_ = os.Remove(files.first) // a crash may have left a link to the composed file
	if spare, free := j.Space(); spare < uint64(max(in.size, 0)) {
		r, err = meetingfile.Describe(in.sources[0])
		if free < journalSpace || len(in.parts) > 1 || in.parts[0] != job.Part || o.isOgg() || r.WebM {
			return r, fmt.Errorf("the disk lacks the space for %d MiB", in.size>>20+1)
		}
		return r, cmp.Or(err, os.Link(filepath.Join(filepath.Dir(files.first), ComposedName), files.first))
	}
	r, err = meetingfile.Join(ctx, files.create, in.sources, meetingfile.Options{Ogg: o.isOgg(), NoAudio: o.VideoOnly, NoVideo: o.AudioOnly})
	return r, cmp.Or(err, files.close())
}

func (j Joiner) find(ctx context.Context, job ledger.Job) (in inputs) {
	for _, p := range job.Parts {
		if p.Empty || slices.Contains(job.Joined, p.Name) {
			continue
		}
		source := func() (io.ReadSeekCloser, error) { return j.Open(ctx, job.Room, p.Name, ComposedName) }
		responds := j.Responds(p.Node) // first, because the node may connect in between
		switch file, err := source(); {
		case err == nil:
			size, _ := file.Seek(0, io.SeekEnd) // a failure shows again in the join
			_ = file.Close()
			in.parts, in.sources, in.size = append(in.parts, p.Name), append(in.sources, source), in.size+size
		case p.Location != "" && !p.Composed && errors.Is(err, fs.ErrNotExist):
			if p.Uploaded { // release 0.4.0 has uploaded the composed file too; otherwise it has ended before its first frame
				in.faults = append(in.faults, fmt.Sprintf("the meeting file lacks %s, which node %q has uploaded to %s", p.Name, p.Node, p.Location))
			}
		case responds && errors.Is(err, fs.ErrNotExist):
			in.faults = append(in.faults, fmt.Sprintf("the meeting file lacks %s, which node %q has lost", p.Name, p.Node))
		default:
			in.absent, in.faults = true, append(in.faults, fmt.Sprintf("the meeting file lacks %s, because node %q does not respond", p.Name, p.Node))
		}
	}
	return in
}

// Deliver implements ledger.Joiner.
func (j Joiner) Deliver(job ledger.Job) {
	f := j.Library.begin(job.Room, job.Part, j.Logger)
	j.Library.end(job.Room, job.Part)
	if _, err := os.Stat(filepath.Join(f.path, webmName)); err == nil {
		job.Order = asWebM(job.Order)
	}

	name, ended := readOrder(job.Order).name(), time.Now()
	if info, err := os.Stat(filepath.Join(f.path, name)); err == nil {
		ended = info.ModTime()
	}

	to := nameOf(job, ended)
	for _, further := range job.Further {
		j.deliver(job, f, further.Name, store.Name{Key: further.Key, Origin: to.Origin})
	}
	j.deliver(job, f, name, to)
}

// deliver brings one file of a folder to a key.
func (j Joiner) deliver(job ledger.Job, f *folder, name string, to store.Name) {
	d := readOrder(job.Order)
	headers := d.Options.Credentials.Headers()
	headers.Origin = to.Origin
	prefix := path.Join(d.Prefix, job.Room, job.Part)
	upload, err := j.Uploads.Begin(f.path, store.Entry{
		Room: job.Room, Component: job.Component, Kind: ledger.MeetingKind, Mirror: f.mirrorName, Closed: true,
		Prefix: prefix, Target: j.Uploads.Foreign(d.Options.Credentials), Headers: headers, Local: j.target(d) == nil,
		Selection: store.Selection{Only: name, Rename: name, To: to.Key}, Alternative: to.Second,
	})
	if err == nil { // Begin has reported a failure
		upload.Finish(nil)
	}
}

// Release implements ledger.Joiner.
func (j Joiner) Release(room, part string) {
	defer j.Library.Changed(room, part)
	for _, dir := range j.Library.find(room, part) {
		f := folder{path: dir}
		f.remove(ComposedName)
		f.remove(preliminaryName) // of a node that was killed while it stopped
		if !hasListedFile(dir) {
			f.remove(problemName)
		}
		f.removeIfEmpty()
	}
}

// Notified implements ledger.Joiner.
func (j Joiner) Notified(text string, r ledger.Result, o store.Outcome) {
	if path.Base(o.Location) == webmName {
		text = asWebM(text)
	}
	d := readOrder(text)
	p := component.Progress{Component: o.Component, Stage: component.Ended, Err: o.Err, NoMedia: errors.Is(o.Err, store.ErrNoMedia), Size: r.Size, Duration: r.Duration}
	p.Problem = o.Problem
	if o.Retrying {
		p.Stage = component.Ending
	}
	var key string
	if r.Size > 0 {
		p.Location, key = j.locate(d, o.Location, o.Uploaded, o.Key)
	}
	if p.Location != "" && !o.Retrying {
		p.Files = j.reportFiles(d, r, key, p.Location)
	}
	if r.Late { // the egress keeps its result
		j.Progress.Report(d.Options.Egress, component.Progress{Component: o.Component, Files: p.Files})
		return
	}
	// A file that plays and is where the request wanted it has not failed, whatever it lacks. One without a link is still at o.Location.
	arrived := p.Location != "" && (key != "" || d.Path == "")
	if arrived && p.Err != nil && !o.Retrying {
		p.Err, p.NoMedia, p.Problem = nil, false, component.JoinProblems(o.Err.Error(), o.Problem)
	}
	j.Progress.Report(d.Options.Egress, p)
}

// locate turns the location and the key of an outcome into those of an egress. The location is "" if the file has not
// reached its bucket, and the key if it is only in its part's directory.
func (j Joiner) locate(d order, location string, uploaded bool, key string) (_, _ string) {
	switch target := j.target(d); {
	case target == nil:
		return j.Library.exported(location)
	case uploaded:
		return target.URL(key), key
	}
	return "", ""
}
