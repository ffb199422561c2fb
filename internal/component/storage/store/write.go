package store

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// newSuffix marks a file that WriteFile has not finished.
const newSuffix = ".new"

// RemoveFolder deletes the directory of a recording, and its room's if that is empty then.
func RemoveFolder(dir string) error {
	err := os.RemoveAll(dir)
	_ = os.Remove(filepath.Dir(dir))
	return err
}

// MakeFolder creates the directory of a recording. It retries if RemoveFolder deletes the
// room's directory in between.
func MakeFolder(dir string) (err error) {
	for range 3 {
		if err = os.MkdirAll(dir, 0o755); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return err
}

// WriteFile replaces a file atomically. With durable set, it survives a power failure.
func WriteFile(name string, data []byte, mode fs.FileMode, durable bool) error {
	f, err := os.OpenFile(name+newSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil && durable {
		err = f.Sync()
	}
	if err = cmp.Or(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	} else if durable {
		syncFolder(filepath.Dir(name))
	}
	return err
}

// syncFolder makes the names in a directory durable, on file systems that support it.
func syncFolder(dir string) {
	if f, err := os.Open(dir); err == nil {
		_ = f.Sync()
		_ = f.Close()
	}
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
	if err := a.file.Sync(); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}

// Close closes the file without syncing it.
func (a *Appender) Close() error { return a.file.Close() }
