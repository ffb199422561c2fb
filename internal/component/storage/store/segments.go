package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
)

const (
	// KindSegments is the Entry.Kind of files that are stored while their component runs, under keys
	// that a user has chosen.
	KindSegments = "segments"
	// ExportFolder takes the place of a bucket for such files, below Options.Root.
	ExportFolder = "meeting_files"
)

// Object is a file of an upload's directory, and its key. It is part of the format upload-6.
type Object struct {
	File string `json:"file"`
	Key  string `json:"key"`
	Data []byte `json:"-"` // the content, if there is no File
}

func (o Object) check() error {
	if (o.Data == nil && o.File != filepath.Base(o.File)) || !filepath.IsLocal(o.Key) {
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

// Send makes one attempt to store an object, and returns its version. One goroutine at a time calls it
// or Fetch. The file must not be changed afterwards, but may be replaced.
func (up *Upload) Send(ctx context.Context, o Object, c Condition) (version string, err error) {
	version, err = up.send(ctx, o, c)
	if exists(err) {
		return "", ErrChanged
	}

	if ctx.Err() == nil && !errors.Is(err, ErrChanged) {
		up.uploads.mu.Lock()
		defer up.uploads.mu.Unlock()
		up.failure, up.failedAt, up.refused = err, time.Now(), up.refused && err != nil
	}
	return version, err
}

func (up *Upload) send(ctx context.Context, o Object, c Condition) (version string, err error) {
	if err := o.check(); err != nil {
		return "", err
	}
	if up.entry.Local {
		version, err = up.export(o, c)
		if err == nil {
			up.noteExport(o.Key)
		}
		return version, err
	}
	if err := up.openSender(ctx); err != nil {
		return "", err
	}

	put := func(data *io.SectionReader) (err error) {
		var parts multipart
		if version, err = up.sender.put(ctx, o.Key, data, c, &parts, func() {}); err != nil {
			up.sender.abort(ctx, o.Key, &parts)
		}
		return err
	}
	if o.Data != nil {
		err = put(io.NewSectionReader(bytes.NewReader(o.Data), 0, int64(len(o.Data))))
	} else {
		err = withContent(file{path: filepath.Join(up.Folder(), o.File)}, put)
	}
	return version, err
}

// openSender also lets an earlier upload with the same names finish.
func (up *Upload) openSender(ctx context.Context) error {
	if err := up.awaitEarlier(ctx, up.keys...); err != nil || up.sender != nil {
		return err
	}

	target, err := up.target()
	if err == nil {
		up.sender, err = openStore(target, up.entry.Headers)
	}
	return err
}

// Fetch reads an object of the destination. Its errors include fs.ErrNotExist and ErrUnreadable.
func (up *Upload) Fetch(ctx context.Context, key string) (data []byte, version string, err error) {
	if up.entry.Local {
		data, err = os.ReadFile(up.exportPath(key))
		return data, localVersion(data), err
	}
	if err := up.openSender(ctx); err != nil {
		return nil, "", err
	}

	data, version, err = up.sender.get(ctx, key)
	return data, version, readError(err)
}

// Version is Fetch without the content.
func (up *Upload) Version(ctx context.Context, key string) (version string, err error) {
	if up.entry.Local {
		_, version, err = up.Fetch(ctx, key)
		return version, err
	}
	if err := up.openSender(ctx); err != nil {
		return "", err
	}

	_, version, err = up.sender.origin(ctx, key)
	return version, readError(err)
}

func readError(err error) error {
	switch status := responseOf(err).StatusCode; {
	case status == http.StatusNotFound:
		return fs.ErrNotExist
	case Refused(err), status == http.StatusNotImplemented:
		return ErrUnreadable
	}
	return err
}

// KeyID is Uploads.KeyID for a key of the upload's destination.
func (up *Upload) KeyID(key string) string {
	if up.entry.Local {
		return keyID("", key)
	}
	return keyID(up.bucketID(), key)
}

func localVersion(data []byte) string { return fmt.Sprint(len(data), crc32.ChecksumIEEE(data)) }

// export replaces a name below ExportFolder at once, so that a reader gets the old file or the new one.
func (up *Upload) export(o Object, c Condition) (version string, _ error) {
	name := up.exportPath(o.Key)
	if c != (Condition{}) {
		if present, err := os.ReadFile(name); err == nil && (c.Absent || localVersion(present) != c.Version) {
			return "", ErrChanged
		}
	}
	if err := durable.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return "", err
	}

	if o.Data != nil {
		return localVersion(o.Data), durable.Replace(name, durable.SharedDraft(name), func(draft string) error { return os.WriteFile(draft, o.Data, 0o644) })
	}
	source := filepath.Join(up.Folder(), o.File)
	return "", durable.Replace(name, durable.SharedDraft(name), func(draft string) error {
		if os.Link(source, draft) == nil {
			return nil
		}
		data, err := os.ReadFile(source) // the folder may be another file system, such as a web server's volume
		if err != nil {
			return err
		}
		return os.WriteFile(draft, data, 0o644)
	})
}
