package recording

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// preliminaryName is the file of UploadPreliminary. Uploads, copies and lists ignore its suffix.
const preliminaryName = "preliminary" + unfinishedSuffix

// HasComposed reports whether this node's disk has that file of a part.
func (l *Library) HasComposed(room, part string) bool {
	file, err := l.Open(room, part, ComposedName)
	return err == nil && file.Close() == nil
}

// HasBucket reports whether the meeting file of a job goes to a bucket. A node that only stores a
// copy of a part has no order, and knows that from the parts.
func (j Joiner) HasBucket(job ledger.Job) bool {
	if job.Order == "" {
		return slices.ContainsFunc(job.Parts, func(p ledger.Part) bool { return p.Uploaded })
	}
	return j.target(readOrder(job.Order)) != nil
}

// UploadPreliminary joins the parts that a recording has so far, and uploads them under the key of its
// meeting file. It sends no notification and keeps the parts, because the recording may continue.
// It returns the key if it has uploaded a file, and an error if the bucket lacks any of the media.
func (j Joiner) UploadPreliminary(ctx context.Context, job ledger.Job) (string, error) {
	in := j.find(ctx, job)
	if len(in.sources) == 0 {
		return "", in.failure()
	}
	job.Lacking = job.Lacking || len(in.faults) > 0
	f := j.Library.begin(job.Room, job.Part, j.Logger)
	defer j.Library.end(job.Room, job.Part)
	defer f.removeIfEmpty()
	files := drafts{first: filepath.Join(f.path, preliminaryName)}
	defer files.remove()
	result, err := j.write(ctx, job, in, &files)
	if err != nil {
		return "", fmt.Errorf("cannot join the parts: %w", err)
	}
	in.noteFaults(result)
	if len(result.Files) == 0 {
		return "", in.failure()
	}
	if result.WebM {
		job.Order = asWebM(job.Order)
	}
	d, wanted := readOrder(job.Order), nameOf(job, endOf(result.Files))
	if slices.Contains(job.Contested, j.Uploads.KeyID(d.Options.Credentials, wanted.Key)) {
		wanted.Origin.IfUnreadable = store.Avoid
	}
	if job.Lacking { // the requested key stays free for the whole file
		wanted.Key, wanted.Second = cmp.Or(wanted.Second, wanted.Key), ""
	}

	target := cmp.Or(j.Uploads.Guarded(job.Room, j.Uploads.Foreign(d.Options.Credentials)), j.Uploads.Environment())
	put := func(i int, to store.Name) (string, error) {
		key, err := store.Put(ctx, *target, d.Options.Credentials.Headers(), files.name(i), to)
		if err != nil {
			return "", fmt.Errorf("cannot upload %s: %w", key, err)
		}
		return key, nil
	}
	to, err := put(0, wanted)
	if err != nil {
		return "", err
	}
	for i, further := range describeFiles(job, result.Files)[1:] {
		if _, err := put(i+1, store.Name{Key: further.Key, Origin: wanted.Origin}); err != nil {
			return to, err
		}
	}
	return to, in.failure()
}

func (in *inputs) failure() error {
	if len(in.faults) == 0 {
		return nil
	}
	return errors.New(strings.Join(in.faults, "; "))
}
