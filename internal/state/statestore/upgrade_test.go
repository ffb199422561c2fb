package statestore

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	bolt "go.etcd.io/bbolt"
)

// withVersion1 returns a folder whose file has version 1.
func withVersion1(t *testing.T) (o Options, path string, file []byte) {
	o = options(t.TempDir(), "", 1)
	path = filepath.Join(o.Base, Folder, o.fileName())
	file = edited(t, bolt.Options{}, func(tx *bolt.Tx) error { return tx.Bucket(metaBucket()).Put([]byte(versionKey), []byte("1")) })
	must(t, os.Mkdir(filepath.Dir(path), folderMode))
	must(t, os.WriteFile(path, file, fileMode))
	return o, path, file
}

// describe verifies a file, and returns its version and its number of records.
func describe(t *testing.T, path string) string {
	t.Helper()
	db, err := openFile(path, options("", "", 1).Logger)
	must(t, err)
	var found string
	must(t, errors.Join(db.View(func(tx *bolt.Tx) error {
		found = fmt.Sprintf("version %s, %d records", tx.Bucket(metaBucket()).Get([]byte(versionKey)), tx.Bucket([]byte(Records)).Stats().KeyN)
		return nil
	}), db.Close()))
	return found
}

func TestUpgradeResumesAfterAKill(t *testing.T) {
	for name, left := range map[string]func(file []byte) map[string][]byte{
		"before the copy":        func([]byte) map[string][]byte { return nil },
		"during the copy":        func(file []byte) map[string][]byte { return map[string][]byte{".version-1.new": file[:9000]} },
		"before the new version": func(file []byte) map[string][]byte { return map[string][]byte{".version-1": file} },
		"after an earlier try":   func([]byte) map[string][]byte { return map[string][]byte{".version-1": []byte("outdated")} },
	} {
		o, path, file := withVersion1(t)
		for suffix, content := range left(file) {
			must(t, os.WriteFile(path+suffix, content, fileMode))
		}
		for start := range 2 { // the second finds a file that has changed, and must keep the copy
			s, err := Open(o)
			must(t, err)
			s.Drop(Records, fmt.Sprint("room", start))
			must(t, s.Close(t.Context()))
		}
		entries, _ := os.ReadDir(filepath.Dir(path))
		if file, backup := describe(t, path), describe(t, path+".version-1"); file != "version 3, 198 records" || backup != "version 1, 200 records" || len(entries) != 2 {
			t.Errorf("%s: the file has %s, its copy has %s, and the folder %v", name, file, backup, entries)
		}
	}
}

// The server would run in memory after ErrUnavailable. TestUpgradeOnAFullDisk has the usual cause.
func TestFailedCopyChangesNothing(t *testing.T) {
	o, path, file := withVersion1(t)
	must(t, os.WriteFile(path+".version-1", file, fileMode))
	must(t, os.MkdirAll(filepath.Join(path+".version-1.new", "in the way"), folderMode))
	_, err := Open(o)
	after, _ := os.ReadFile(path)
	backup, _ := os.ReadFile(path + ".version-1")
	if !errors.Is(err, errNotConverted) || errors.Is(err, ErrUnavailable) || !bytes.Equal(after, file) || !bytes.Equal(backup, file) {
		t.Errorf("%v; the file is unchanged: %t, and the copy: %t", err, bytes.Equal(after, file), bytes.Equal(backup, file))
	}
}

func TestOldCopiesAreRemoved(t *testing.T) {
	o, path, _ := withVersion1(t)
	const old, recent = copyRetention + time.Hour, copyRetention - time.Hour
	files := map[string]struct {
		age   time.Duration
		stays bool
	}{"renamed_1.db.version-1": {old, false}, "other_1.db.version-1": {recent, true}, "notes.version-1": {old, true}}
	for name, f := range files {
		path := filepath.Join(filepath.Dir(path), name)
		must(t, errors.Join(os.WriteFile(path, nil, fileMode), os.Chtimes(path, time.Time{}, time.Now().Add(-f.age))))
	}
	must(t, open(t, o.Base, "", 1).Close(t.Context()))
	for name, f := range files {
		if _, err := os.Stat(filepath.Join(filepath.Dir(path), name)); errors.Is(err, fs.ErrNotExist) == f.stays {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStartShrinksAMostlyFreeFile(t *testing.T) {
	base := t.TempDir()
	s := open(t, base, "", 1)
	s.Put(Records, "kept", "", []byte("value"))
	s.Put(Records, "large", "", bytes.Repeat([]byte("personal"), minReclaimed/4))
	must(t, s.Sync(t.Context()))
	s.Drop(Records, "large")
	must(t, s.Close(t.Context()))

	s = open(t, base, "", 1)
	s.Put(Records, "later", "", []byte("value"))
	must(t, s.Close(t.Context()))
	file, err := os.ReadFile(s.Path())
	must(t, err)
	s = open(t, base, "", 1)
	if got := contents(t, s); len(file) > growthStep || bytes.Contains(file, []byte("personal")) || !maps.Equal(got, map[string]string{"kept/": "value", "later/": "value"}) {
		t.Errorf("%d bytes with %.80v", len(file), got)
	}
	must(t, s.Close(t.Context()))
}

func TestSyncOutlastsASlowCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir(), "", 1)
		results := holdCommits(s)
		s.Put(Records, "a", "", []byte("1"))
		time.AfterFunc(10*stallLimit, func() { close(results) })
		if err := s.Flush(t.Context()); !errors.Is(err, ErrNotStored) {
			t.Errorf("Flush: %v", err)
		}
		must(t, s.Sync(t.Context()))
		must(t, s.Close(t.Context()))
	})
}

func TestDropIfSeesQueuedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir(), "", 1)
		s.Put(Records, "a", "", []byte("old"))
		s.Put(Records, "b", "", []byte("old"))
		must(t, s.Flush(t.Context()))
		results := holdCommits(s)
		s.Put(Records, "b", "", []byte("new"))
		for _, group := range []string{"a", "b"} {
			must(t, s.DropIf(Records, group, "", func(value []byte) bool { return string(value) == "old" }))
		}
		close(results)
		must(t, s.Flush(t.Context()))
		if got := contents(t, s); !maps.Equal(got, map[string]string{"b/": "new"}) {
			t.Error(got)
		}
		must(t, s.Close(t.Context()))
	})
}
