package hostrec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// Bucket reads the files of uploaded recordings.
type Bucket interface {
	ListUploaded(ctx context.Context, location string) (sizes map[string]int64, err error)
	OpenUploaded(ctx context.Context, location, name string) (_ io.ReadSeekCloser, modified time.Time, _ error)
}

// ErrBucket wraps the errors of a Bucket.
var ErrBucket = errors.New("cannot read the bucket")

// File is a file of a recording.
type File struct {
	archive.File
	Part   string
	bucket string // its location; "": it is on a disk
}

// Files lists the files of a recording, the meeting's first. unavailable counts the parts whose node is
// down. fs.ErrNotExist, archive.ErrNodeFailed, ErrBucket.
func (x Index) Files(ctx context.Context, l Listing, id string) (files []File, unavailable int, err error) {
	e, listed := l.find(id)
	if !listed {
		return nil, 0, fs.ErrNotExist
	}
	o := x.outcome(ctx, l.room, id, e.start)
	parts, err := x.findParts(ctx, l.room.ID, o)

	// A failed recording may never have had files, and its entry tells the host why.
	if wasDeleted := errors.Is(err, fs.ErrNotExist) && o.Location != "" && o.Failure == ""; wasDeleted {
		_ = x.remove(ctx, l.room.ID, id) // or the next request does
	}
	if err != nil {
		return nil, 0, err
	}
	for _, p := range parts {
		for _, f := range p.Files {
			files = append(files, File{File: f, Part: p.Name})
		}
		if p.State == archive.Unavailable {
			unavailable++
		}
		if !inBucket(p.Location) || x.Bucket == nil {
			continue
		}
		sizes, err := x.Bucket.ListUploaded(ctx, p.Location)
		if err != nil {
			return nil, 0, fmt.Errorf("%w: %w", ErrBucket, err)
		}
		for name, size := range sizes {
			if !slices.ContainsFunc(p.Files, func(f archive.File) bool { return f.Name == name }) {
				files = append(files, File{archive.File{Name: name, Size: size}, p.Name, p.Location})
			}
		}
	}

	// The nodes delete the sources of a whole meeting file just after they have reported it.
	if isWhole := o.Problem == "" && slices.ContainsFunc(files, func(f File) bool { return rank(f.Name) == 0 }); isWhole {
		files = slices.DeleteFunc(files, func(f File) bool { return f.Name == recording.ComposedName })
	}

	slices.SortFunc(files, func(a, b File) int {
		return cmp.Or(rank(a.Name)-rank(b.Name), cmp.Compare(a.Part, b.Part), cmp.Compare(a.Name, b.Name))
	})
	return files, unavailable, nil
}

func rank(name string) int {
	switch name {
	case "meeting.mp4", "meeting.ogg":
		return 0
	case "report.json":
		return 2
	}
	return 1
}

// parts lists those of a recording. The location of an outcome is one of them, or the meeting's file in one.
func (x Index) parts(ctx context.Context, roomID string, o outcome) ([]archive.Part, error) {
	if o.Location == "" {
		return nil, fs.ErrNotExist
	}
	if folder, file := path.Split(o.Location); rank(file) == 0 {
		o.Location = strings.TrimSuffix(folder, "/")
	}
	name := path.Base(o.Location)
	found, err := x.Archive.Get(ctx, roomID, name)
	if err != nil && (!inBucket(o.Location) || o.Parts > 1 && !errors.Is(err, fs.ErrNotExist)) {
		return nil, err
	}
	parts := found.Parts
	if found.Component == "" { // nodes keep no list of a single part
		parts = []archive.Part{{Name: name, State: found.State, Files: found.Files}}
	}
	for i, p := range parts {
		if p.Name == name && inBucket(o.Location) { // also if the meeting's file is its only one
			parts[i].State, parts[i].Location = archive.Uploaded, o.Location
		}
	}
	return parts, nil
}

func inBucket(location string) bool { return strings.HasPrefix(location, "s3://") }

// Open opens one of the Files. It also returns the errors of archive.Archive.Open.
func (x Index) Open(ctx context.Context, l Listing, id, part, name string) (d archive.Download, err error) {
	files, _, err := x.Files(ctx, l, id)
	i := slices.IndexFunc(files, func(f File) bool { return f.Part == part && f.Name == name })
	switch {
	case i < 0:
		return d, cmp.Or(err, fs.ErrNotExist)
	case files[i].bucket == "":
		return x.Archive.Open(ctx, string(l.room.ID), part, name)
	}
	if d.ReadSeekCloser, d.Modified, err = x.Bucket.OpenUploaded(ctx, files[i].bucket, name); err != nil {
		err = fmt.Errorf("%w: %w", ErrBucket, err)
	}
	return d, err
}
