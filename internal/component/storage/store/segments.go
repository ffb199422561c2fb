package store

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
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
)

const (
	// KindSegments is the Entry.Kind of files that are stored while their component runs, under keys
	// that a user has chosen. They replace the objects with those keys.
	KindSegments = "segments"
	// ExportFolder takes the place of a bucket for such files, below Options.Root.
	ExportFolder = "meeting_files"
	// objectsSuffix marks the list that FinishWith writes beside the journal.
	objectsSuffix = ".objects"
)

// Object is a file of an upload's directory, and its key. It is part of the format upload-6.
type Object struct {
	File string `json:"file"`
	Key  string `json:"key"`
}

func (o Object) check() error {
	if o.File != filepath.Base(o.File) || !filepath.IsLocal(o.Key) {
		return fmt.Errorf("%s or its key %s is outside of its folder", o.File, o.Key)
	}
	return nil
}

// Location is the URL of a key, or its absolute path if the upload has no bucket.
func (up *Upload) Location(key string) string {
	if up.entry.Local {
		name, _ := filepath.Abs(up.exportPath(key)) // it fails only without a working directory
		return name
	}
	target, _ := up.target() // Send reports a missing one
	return target.URL(key)
}

func (up *Upload) exportPath(key string) string {
	return filepath.Join(up.uploads.options.Root, ExportFolder, key)
}

// Send makes one attempt to store a file of a running upload. One goroutine at a time calls it.
// The file must not be changed afterwards, but may be replaced.
func (up *Upload) Send(ctx context.Context, o Object) error {
	err := up.send(ctx, o)
	if ctx.Err() == nil {
		up.uploads.mu.Lock()
		defer up.uploads.mu.Unlock()
		up.failure, up.failedAt = err, time.Now()
	}
	return err
}

func (up *Upload) send(ctx context.Context, o Object) error {
	if err := o.check(); err != nil {
		return err
	}
	f := file{name: o.Key, path: filepath.Join(up.Folder(), o.File)}
	if up.entry.Local {
		return up.export(f)
	}
	if err := up.awaitEarlier(ctx, o.Key); err != nil {
		return err
	}

	if up.sender == nil {
		target, err := up.target()
		if err != nil {
			return err
		}
		if up.sender, err = openStore(target, up.entry.Headers); err != nil {
			return err
		}
	}

	return withContent(f, func(data *io.SectionReader) error {
		var parts multipart
		err := up.sender.put(ctx, o.Key, data, true, &parts, func() {})
		if err != nil {
			up.sender.abort(ctx, o.Key, &parts)
		}
		return err
	})
}

// export replaces a name below ExportFolder at once, so that a reader gets the old file or the new one.
func (up *Upload) export(f file) error {
	name := up.exportPath(f.name)
	if err := durable.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}

	return durable.Replace(name, durable.SharedDraft(name), func(draft string) error {
		if os.Link(f.path, draft) == nil {
			return nil
		}
		data, err := os.ReadFile(f.path) // the folder may be another file system, such as a web server's volume
		if err != nil {
			return err
		}
		return os.WriteFile(draft, data, 0o644)
	})
}

// FinishWith is Finish for KindSegments, also if the upload is paused. It stores some synced files in their
// order, and deletes the others. Outcome.Webhook will have the text receiver.
func (up *Upload) FinishWith(objects []Object, receiver string, failure error) {
	up.uploads.mu.Lock()
	up.uploads.open[up.journal], up.failure = up, nil
	up.uploads.mu.Unlock()

	text, _ := json.Marshal(objects) // strings
	failure = cmp.Or(failure, durable.WriteFile(up.journal+objectsSuffix, text, 0o600))
	up.entry.Webhook, up.entry.Continued, up.entry.Closed = receiver, false, true
	if up.entry.Local { // Finish writes only the journal of a bucket
		_ = up.write()
	}
	up.Finish(failure)
}

// listedFiles reads the list of FinishWith. The names of the files are their keys.
func (up *Upload) listedFiles() (list []file, _ error) {
	text, err := os.ReadFile(up.journal + objectsSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	var objects []Object
	err = cmp.Or(err, json.Unmarshal(text, &objects))
	for _, o := range objects {
		err = cmp.Or(err, o.check())
		list = append(list, file{name: o.Key, path: filepath.Join(up.Folder(), o.File)})
	}
	if err != nil {
		return nil, fmt.Errorf("files to upload: %w", err)
	}
	return list, nil
}

// exportListed ends an upload of KindSegments that has no bucket. After a failure, its files stay in its directory.
func (up *Upload) exportListed() {
	files, err := up.listedFiles()
	for _, f := range files {
		if err == nil {
			err = up.export(f)
		}
	}
	if err != nil {
		up.log().Error("Cannot store the segments of an egress under their names. The next start retries", "reason", err)
		up.end(up.outcome(err))
		return
	}

	o := up.outcome(nil)
	up.uploads.options.Ending(up.journal, o)
	if err := up.forget(true); err != nil {
		up.log().Warn("Cannot delete the directory of an egress", "reason", err)
	}
	up.end(o)
}

// Log names the upload's room and directory.
func (up *Upload) Log() *slog.Logger { return up.log() }
