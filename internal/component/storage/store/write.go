package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// RemoveFolder durably deletes the directory of a recording, and its room's if that is empty then.
func RemoveFolder(dir string) error {
	err := durable.RemoveAll(dir)
	_ = os.Remove(filepath.Dir(dir))
	return err
}

// RemoveIfPresent deletes a file, without waiting for the disk.
func RemoveIfPresent(name string) error {
	err := os.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// MakeFolder creates the directory of a recording. It retries if RemoveFolder deletes the
// room's directory in between. It does not wait for the disk: Uploads.Begin makes the directory durable.
func MakeFolder(dir string) (err error) {
	for range 3 {
		if err = os.MkdirAll(dir, 0o755); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return err
}

// Appender writes a file in whole units: after a failed write it ends with the last whole one.
type Appender struct {
	file *os.File
	size int64
}

// NewAppender creates a file, or empties it.
func NewAppender(name string) (*Appender, error) {
	f, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	return &Appender{file: f}, nil
}

// Append writes a unit. When it returns, the unit survives the death of the process.
func (a *Appender) Append(unit []byte) error {
	if _, err := a.file.WriteAt(unit, a.size); err != nil {
		_ = a.file.Truncate(a.size)
		return err
	}
	a.size += int64(len(unit))
	return nil
}

// ReadAt implements io.ReaderAt.
func (a *Appender) ReadAt(p []byte, at int64) (int, error) { return a.file.ReadAt(p, at) }

// WriteAt overwrites what was appended, and must not extend it.
func (a *Appender) WriteAt(p []byte, at int64) (int, error) { return a.file.WriteAt(p, at) }

// Sync makes what was appended survive a power failure. It may run beside the other methods.
func (a *Appender) Sync() error {
	if err := durable.SyncFile(a.file); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}

// Close closes the file without syncing it.
func (a *Appender) Close() error { return a.file.Close() }
