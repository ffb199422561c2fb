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

	"github.com/fjord-media/fjord/internal/base/durable"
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
	return cmp.Or(j.Uploads.Foreign(d.Options["credentials"]), j.Uploads.Environment())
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
	draft := filepath.Join(f.path, d.name()+unfinishedSuffix)
	defer os.Remove(draft)
	result, err := j.write(ctx, job, in, draft)
	if err != nil {
		return r, err
	}
	if result.WebM {
		job.Order = asWebM(job.Order)
		d = readOrder(job.Order)
	}
	r.Joined = in.noteFaults(result)
	if r.Duration = result.Duration; r.Duration == 0 {
		return r, nil
	}
	info, err := os.Stat(draft)
	if err = cmp.Or(err, durable.Rename(draft, filepath.Join(f.path, d.name()))); err != nil {
		return r, err
	}
	if f.link(d.name()); j.target(d) == nil && key(job) != "" {
		if err := j.Library.export(f, d.name(), j.Library.exportKey(f, job)); err != nil {
			in.faults = append(in.faults, err.Error())
		}
	}
	r.Size = info.Size()
	return r, nil
}

// write needs as much space as the parts have. On a disk without it, the composed file of a
// recording with one part becomes the meeting file: it plays, but some players seek slowly in it.
func (j Joiner) write(ctx context.Context, job ledger.Job, in inputs, name string) (r meetingfile.Result, err error) {
	o := readOrder(job.Order).Options
	_ = os.Remove(name) // a crash may have left a link to the composed file
	if spare, free := j.Space(); spare < uint64(max(in.size, 0)) {
		r, err = meetingfile.Describe(in.sources[0])
		if free < journalSpace || len(in.parts) > 1 || in.parts[0] != job.Part || isOgg(o) || r.WebM {
			return r, fmt.Errorf("the disk lacks the space for %d MiB", in.size>>20+1)
		}
		return r, cmp.Or(err, os.Link(filepath.Join(filepath.Dir(name), composedName), name))
	}
	file, err := os.Create(name)
	if err != nil {
		return r, err
	}
	r, err = meetingfile.Join(ctx, file, in.sources, meetingfile.Options{Ogg: isOgg(o), NoAudio: o.Is("videoOnly"), NoVideo: o.Is("audioOnly")})
	return r, cmp.Or(err, file.Close())
}

func (j Joiner) find(ctx context.Context, job ledger.Job) (in inputs) {
	for _, p := range job.Parts {
		if p.Empty || slices.Contains(job.Joined, p.Name) {
			continue
		}
		source := func() (io.ReadSeekCloser, error) { return j.Open(ctx, job.Room, p.Name, composedName) }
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
	d := readOrder(job.Order)
	prefix := path.Join(d.Prefix, job.Room, job.Part)
	upload, err := j.Uploads.Begin(f.path, store.Entry{
		Room: job.Room, Component: job.Component, Kind: ledger.MeetingKind, Mirror: f.mirrorName, Closed: true,
		Prefix: prefix, Target: j.Uploads.Foreign(d.Options["credentials"]), Headers: store.HeadersOf(d.Options["credentials"]), Local: j.target(d) == nil,
		Selection: store.Selection{Only: d.name(), Rename: d.name(), To: bucketKey(job)}, Alternative: alternativeKey(job),
	})
	if err == nil { // Begin has reported a failure
		upload.Finish(nil)
	}
}

// Release implements ledger.Joiner.
func (j Joiner) Release(room, part string) {
	for _, dir := range j.Library.find(room, part) {
		f := folder{path: dir}
		f.remove(composedName)
		f.remove(preliminaryName) // of a node that was killed while it stopped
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
	switch target := j.target(d); {
	case r.Size == 0:
	case target != nil && o.Uploaded:
		p.Location = target.URL(strings.TrimPrefix(o.Location, "s3://"+target.Bucket+"/"))
	case target == nil:
		p.Location = j.Library.exported(o.Location, d.Path, secondKey(d.Path, filepath.Base(filepath.Dir(o.Location))))
	}
	// A file that plays and is where the request wanted it has not failed, whatever it lacks. One without a link is still at o.Location.
	arrived := p.Location != "" && (o.Uploaded || d.Path == "" || !strings.HasSuffix(p.Location, o.Location))
	if arrived && p.Err != nil && !o.Retrying {
		p.Err, p.NoMedia, p.Problem = nil, false, component.JoinProblems(o.Err.Error(), o.Problem)
	}
	j.Progress.Report(d.Options, p)
}
