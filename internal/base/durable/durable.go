// Package durable changes files so that the change survives a power loss once the call has returned.
//
// POSIX makes a file's data durable only with a sync of the file, and its name only with a sync of its
// folder. A rename may reach the disk before the data, which leaves an empty file in place of a good one.
//
// Every function waits for the disk, so no goroutine that carries live media may call one.
package durable

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// DraftSuffix follows a file's name while its only writer prepares the next version. The name is
// constant, so crashes leave at most one draft.
const DraftSuffix = ".new"

// SharedDraft returns a new name for a draft of a file that several processes may write at once.
func SharedDraft(name string) string {
	return filepath.Join(filepath.Dir(name), ".fjord-draft-"+rand.Text())
}

// Replace has write create a draft, and then gives that the name. At any moment, also after a power loss,
// the name has either the earlier file or the whole draft. After ErrFolder it has the draft.
func Replace(name, draft string, write func(draft string) error) error {
	_ = os.Remove(draft)                    // a crash may have left it, even as a link to another file
	defer func() { _ = os.Remove(draft) }() // fails after the rename
	err := write(draft)
	if err != nil {
		return err
	}
	return Rename(draft, name)
}

// WriteFile is Replace for a file that has one writer, and whose content is in memory.
func WriteFile(name string, data []byte, mode fs.FileMode) error {
	return Replace(name, name+DraftSuffix, func(draft string) error { return os.WriteFile(draft, data, mode) })
}

// WriteFileOfMany is WriteFile without the sync of the folder, which the caller does once for all its files.
func WriteFileOfMany(name string, data []byte, mode fs.FileMode) error {
	draft := name + DraftSuffix
	defer func() { _ = os.Remove(draft) }() // fails after the rename

	err := os.WriteFile(draft, data, mode)
	if err == nil {
		err = Sync(draft)
	}
	if err != nil {
		return err
	}
	return os.Rename(draft, name)
}

// Create writes a file that must not replace another one, and returns fs.ErrExist if the name is taken.
func Create(name string, data []byte, mode fs.FileMode) error {
	draft := SharedDraft(name)
	file, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(draft) }()
	_, err = file.Write(data)
	err = cmp.Or(err, SyncFile(file), file.Close())
	if err != nil {
		return err
	}
	err = os.Link(draft, name)
	if err != nil && !errors.Is(err, fs.ErrExist) { // the file system has no hard links
		return Rename(draft, name)
	}
	_ = os.Remove(draft)
	return cmp.Or(SyncFolder(filepath.Dir(name)), err) // the other writer may not have synced yet
}

// Rename syncs a file, or the names in a folder, and then renames it.
func Rename(from, to string) error {
	err := Sync(from)
	if err != nil {
		return err
	}
	err = os.Rename(from, to)
	if err != nil {
		return err
	}
	err = SyncFolder(filepath.Dir(to))
	if filepath.Dir(from) != filepath.Dir(to) {
		err = cmp.Or(err, SyncFolder(filepath.Dir(from)))
	}
	return err
}

// Link gives a synced file another name.
func Link(file, name string) error {
	err := os.Link(file, name)
	if err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(name))
}

// Remove deletes a file or an empty folder.
func Remove(name string) error {
	err := os.Remove(name)
	if err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(name))
}

// RemoveAll deletes a file, or a folder with its content. It succeeds if the name does not exist.
func RemoveAll(name string) error {
	err := os.RemoveAll(name)
	if err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(name))
}

// MkdirAll creates a folder and its missing parents. It syncs nothing if the folder exists.
func MkdirAll(folder string, mode fs.FileMode) error {
	existing := filepath.Clean(folder)
	for isMissing(existing) && existing != filepath.Dir(existing) {
		existing = filepath.Dir(existing)
	}
	err := os.MkdirAll(folder, mode)
	if err != nil {
		return err
	}
	return SyncParents(folder, existing)
}

func isMissing(name string) bool {
	_, err := os.Stat(name)
	return errors.Is(err, fs.ErrNotExist)
}
