package statestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
)

// edited returns a sample after a transaction that bypasses the Store.
func edited(t *testing.T, o bolt.Options, edit func(*bolt.Tx) error) []byte {
	path := filepath.Join(t.TempDir(), "edited")
	must(t, os.WriteFile(path, sample(t), fileMode))
	db, err := bolt.Open(path, fileMode, &o)
	must(t, err)
	must(t, errors.Join(db.Update(edit), db.Close()))
	file, err := os.ReadFile(path)
	must(t, err)
	return file
}

// withUsedPageFree returns a sample whose list of free pages names a page with records, and no other.
func withUsedPageFree(t *testing.T) []byte {
	const flagsAt, countAt, headerSize, freelistFlag = 8, 10, 16, 0x10
	var used uint64
	file := edited(t, bolt.Options{}, func(tx *bolt.Tx) error {
		used = uint64(tx.Bucket([]byte(Records)).Root())
		return nil
	})
	for page := file; len(page) > 0; page = page[os.Getpagesize():] {
		if binary.NativeEndian.Uint16(page[flagsAt:]) == freelistFlag {
			binary.NativeEndian.PutUint16(page[countAt:], 1)
			binary.NativeEndian.PutUint64(page[headerSize:], used)
		}
	}
	return file
}

// The server runs in memory after ErrUnavailable, which would look like the loss of all rooms.
func TestUnreadableFileIsNotUnavailable(t *testing.T) {
	whole := sample(t)
	setVersion := func(text string) func(*bolt.Tx) error {
		return func(tx *bolt.Tx) error { return tx.Bucket(metaBucket()).Put([]byte(versionKey), []byte(text)) }
	}
	for cause, file := range map[string][]byte{
		"it has no version": edited(t, bolt.Options{}, func(tx *bolt.Tx) error { return tx.DeleteBucket(metaBucket()) }),
		`parsing "one"`:     edited(t, bolt.Options{}, setVersion("one")),
		// bbolt would add the missing list of free pages if it opened the file for writing.
		"it has version 4":      edited(t, bolt.Options{NoFreelistSync: true}, setVersion("4")),
		"its checksum is wrong": bytes.ReplaceAll(whole, []byte("room199"), []byte("room19:")),
		" bytes)":               whole[:len(whole)-1],
	} {
		_, path, err := restore(t, file)
		after, _ := os.ReadFile(path)
		if !errors.Is(err, ErrUnreadable) || errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), cause) || !bytes.Equal(after, file) {
			t.Errorf("want %q, got %v; unchanged: %t", cause, err, bytes.Equal(after, file))
		}
	}
}

func TestFileSystemErrorIsNotDamage(t *testing.T) {
	_, err := lock(filepath.Join(t.TempDir(), "missing"), bolt.Options{ReadOnly: true})
	if !errors.Is(err, os.ErrNotExist) || errors.Is(err, ErrUnreadable) {
		t.Error(err)
	}
}

func TestOtherFilesInTheFolderAreIgnored(t *testing.T) {
	o := options(t.TempDir(), "", 1)
	folder := filepath.Join(o.Base, Folder)
	must(t, os.MkdirAll(filepath.Join(folder, "folder.db"), folderMode))
	for _, name := range []string{"._copy.db", "notes.txt", o.fileName() + ".new"} {
		must(t, os.WriteFile(filepath.Join(folder, name), []byte("not a database"), fileMode))
	}
	must(t, open(t, o.Base, "", 1).Close(t.Context()))
}

func TestNewestCopyIsAdoptedAndMadePrivate(t *testing.T) {
	base := t.TempDir()
	must(t, os.Mkdir(filepath.Join(base, Folder), folderMode))
	for name, age := range map[string]time.Duration{"a.db": time.Hour, "b.db": time.Minute, "c.db": 2 * time.Hour} {
		path := filepath.Join(base, Folder, name)
		must(t, errors.Join(create(path), os.Chmod(path, 0o644), os.Chtimes(path, time.Time{}, time.Now().Add(-age))))
	}
	s := open(t, base, "", 1)
	info, err := os.Stat(s.Path())
	must(t, errors.Join(err, s.Close(t.Context())))
	if _, err = os.Stat(filepath.Join(base, Folder, "b.db")); !errors.Is(err, os.ErrNotExist) || info.Mode().Perm() != fileMode {
		t.Errorf("the newest copy: %v; the node's file has mode %s", err, info.Mode())
	}
}

func TestUndecodableRecordIsDamage(t *testing.T) {
	s, _, err := restore(t, sample(t))
	must(t, err)
	for _, bad := range []string{"room0", "room99"} { // the first and the last
		err = s.Groups(Records, func(group string, _ []Record) error {
			if group == bad {
				return os.ErrInvalid
			}
			return nil
		})
		if !errors.Is(err, ErrUnreadable) {
			t.Errorf("%s: %v", bad, err)
		}
	}
	must(t, s.Close(t.Context()))
}
