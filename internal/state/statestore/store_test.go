package statestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	bolt "go.etcd.io/bbolt"
)

func options(base, node string, port int) Options {
	return Options{Base: base, Node: node, Port: port, Logger: slog.New(slog.DiscardHandler)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, base, node string, port int) *Store {
	t.Helper()
	s, err := Open(options(base, node, port))
	must(t, err)
	return s
}

func contents(t *testing.T, s *Store) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, s.Groups(Records, func(group string, records []Record) error {
		for _, r := range records {
			all[group+"/"+r.Name] = string(r.Value)
		}
		return nil
	}))
	return all
}

// Random writes, of which a third of the commits fail, leave what a map has.
func TestWritesSurviveReopening(t *testing.T) {
	base := t.TempDir()
	random := rand.New(rand.NewPCG(1, 2))
	want := map[string]string{}
	for round := range 5 {
		s := open(t, base, "", 1)
		if got := contents(t, s); !maps.Equal(got, want) {
			t.Fatalf("round %d: %v, want %v", round, got, want)
		}
		commit := s.commit
		var attempts atomic.Int64
		s.commit = func(b batch) error {
			if attempts.Add(1)%3 == 0 {
				return syscall.ENOSPC
			}
			return commit(b)
		}
		for step := range 200 {
			group := []string{"a", "ab", "b"}[random.IntN(3)]
			name := []string{"", "x", "y"}[random.IntN(3)]
			switch random.IntN(10) {
			case 0:
				s.Drop(Records, group)
				maps.DeleteFunc(want, func(key, _ string) bool { return strings.HasPrefix(key, group+"/") })
			case 1:
				s.Delete(Records, group, name)
				delete(want, group+"/"+name)
			case 2:
				if s.Flush(t.Context()) == nil && !maps.Equal(contents(t, s), want) {
					t.Fatalf("round %d, step %d: a flushed write is not on disk", round, step)
				}
			default:
				s.Put(Records, group, name, fmt.Append(nil, step))
				want[group+"/"+name] = fmt.Sprint(step)
			}
		}
		for s.Flush(t.Context()) != nil {
			t.Log("a commit has failed")
		}
		must(t, s.Close(t.Context()))
	}
}

func TestFullAndStalledDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir(), "", 1)
		commit := s.commit
		stalled := make(chan struct{})
		var recovered atomic.Bool
		s.commit = func(b batch) error {
			<-stalled
			if recovered.Load() {
				return commit(b)
			}
			return syscall.ENOSPC
		}
		s.Put(Records, "a", "", []byte("1"))
		began := time.Now()
		must(t, s.Await(t.Context(), Records, "other"))
		err := s.Await(t.Context(), Records, "a")
		if !errors.Is(err, ErrNotStored) || !strings.Contains(err.Error(), s.Path()) || time.Since(began) > 2*stallLimit || s.Err() == nil {
			t.Fatalf("stalled, after %s: %v", time.Since(began), err)
		}
		close(stalled)
		synctest.Wait()
		err = s.Await(t.Context(), Records, "a")
		if !errors.Is(err, ErrNotStored) || !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("full: %v", err)
		}
		synctest.Wait()
		recovered.Store(true)
		time.Sleep(2 * retryPeriod)
		if got := contents(t, s); got["a/"] != "1" || s.Err() != nil {
			t.Errorf("after the disk has recovered: %v, %v", got, s.Err())
		}
		must(t, s.Close(t.Context()))
	})
}

func TestNodesFindTheirFiles(t *testing.T) {
	type node struct {
		name string
		port int
		has  string
	}
	base := t.TempDir()
	for _, running := range [][]node{
		{{"a@h", 1, "a"}, {"b@h", 2, "b"}, {"", 3, "c"}},
		{{"", 3, "c"}, {"b@h", 2, "b"}, {"a@h", 1, "a"}},
		{{"b@h", 1, "b"}, {"a@h", 2, "a"}, {"", 4, "c"}},                  // the ports have changed
		{{"n@10.0.0.1", 2, "a"}, {"c@h", 4, "c"}, {"n@10.0.0.2", 1, "b"}}, // the names have changed
		{{"c@h", 4, "c"}, {"n@10.0.0.2", 1, "b"}, {"../../x@::1", 2, "a"}},
	} {
		var stores []*Store
		for _, n := range running {
			s := open(t, base, n.name, n.port)
			if got := contents(t, s); len(got) > 0 && got["owner/"] != n.has || filepath.Dir(s.Path()) != filepath.Join(base, Folder) {
				t.Errorf("%v has %v in %s", n, got, s.Path())
			}
			s.Put(Records, "owner", "", []byte(n.has))
			stores = append(stores, s)
		}
		for _, s := range stores {
			must(t, s.Close(t.Context()))
		}
	}
	files, err := os.ReadDir(filepath.Join(base, Folder))
	must(t, err)
	if len(files) != 3 {
		t.Errorf("files: %v", files)
	}
	for path, want := range map[string]os.FileMode{Folder: folderMode, filepath.Join(Folder, files[0].Name()): fileMode} {
		info, err := os.Stat(filepath.Join(base, path))
		if must(t, err); info.Mode().Perm() != want {
			t.Errorf("%s has mode %s", path, info.Mode())
		}
	}
}

func TestFolderThatCannotBeCreated(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, fileMode))
	s, err := Open(options(filepath.Join(file, "base"), "", 1))
	if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), file) {
		t.Fatal(err)
	}
	s.Put(Records, "a", "", []byte("1"))
	must(t, errors.Join(s.Await(t.Context(), Records, "a"), s.Err(), s.Close(t.Context())))
}

// sample returns a backup with 200 records.
func sample(t *testing.T) []byte {
	s := open(t, t.TempDir(), "", 1)
	for i := range 200 {
		s.Put(Records, fmt.Sprint("room", i), "", bytes.Repeat([]byte("value"), 20))
	}
	must(t, s.Flush(t.Context()))
	file := backupOf(t, s)
	must(t, s.Close(t.Context()))
	return file
}

// restore opens a folder that has a file under another name.
func restore(t *testing.T, file []byte) (*Store, string, error) {
	base := t.TempDir()
	path := filepath.Join(base, Folder, "backup.db")
	must(t, os.Mkdir(filepath.Dir(path), folderMode))
	must(t, os.WriteFile(path, file, fileMode))
	s, err := Open(options(base, "", 1))
	return s, path, err
}

// A damaged file is refused and left as it is, unless the damage is in a page that is not in use.
func TestDamagedFiles(t *testing.T) {
	whole := sample(t)
	page := os.Getpagesize()
	files := map[string][]byte{
		"empty": {}, "text": []byte("not a database\n"), "zeros": make([]byte, len(whole)),
		"half": whole[:len(whole)/2], "two pages": whole[:2*page], "value": bytes.ReplaceAll(whole, []byte("value"), []byte("vAlue")),
	}
	for at := 2 * page; at < len(whole); at += page {
		zeroed := bytes.Clone(whole)
		clear(zeroed[at : at+page])
		files[fmt.Sprint("page at ", at)] = zeroed
	}
	for name, file := range files {
		s, path, err := restore(t, file)
		if err == nil {
			if len(contents(t, s)) != 200 || !strings.HasPrefix(name, "page") {
				t.Errorf("%s: opened with %d records", name, len(contents(t, s)))
			}
			must(t, s.Close(t.Context()))
			continue
		}
		after, _ := os.ReadFile(path)
		if !errors.Is(err, ErrUnreadable) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "fjord backup") || !bytes.Equal(after, file) {
			t.Errorf("%s: %v; unchanged: %t", name, err, bytes.Equal(after, file))
		}
	}
}

func TestNewerVersion(t *testing.T) {
	newer := edited(t, bolt.Options{}, func(tx *bolt.Tx) error { return tx.Bucket(metaBucket()).Put([]byte(versionKey), []byte("4")) })
	_, path, err := restore(t, newer)
	after, _ := os.ReadFile(path)
	if !errors.Is(err, ErrUnreadable) || !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), path+": it has version 4") || !bytes.Equal(after, newer) {
		t.Error(err)
	}
}

func TestTogetherHoldsBackCommits(t *testing.T) {
	s := open(t, t.TempDir(), "", 1)
	must(t, s.Flush(t.Context()))
	s.Together(func() {
		s.Put(Keys, "a", "first", []byte("1"))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if s.Flush(ctx) == nil {
			t.Error("the first change was committed alone")
		}
	})
	must(t, s.Flush(t.Context()))
}
