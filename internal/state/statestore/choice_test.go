package statestore

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// folderWith returns a base whose files each have their first name as the record "was".
func folderWith(t *testing.T, names ...string) string {
	base := t.TempDir()
	must(t, os.Mkdir(filepath.Join(base, Folder), folderMode))
	for _, name := range names {
		s := open(t, t.TempDir(), "", 1)
		s.Put(Records, "was", "", []byte(name))
		must(t, errors.Join(s.Close(t.Context()), os.Rename(s.Path(), filepath.Join(base, Folder, name))))
	}
	return base
}

func TestNodeTakesOnlyItsOwnFile(t *testing.T) {
	for _, c := range []struct {
		node, files, want string
		warns             bool
	}{
		{"staging@h", "f1@h_1.db f2@h_2.db", "", true},
		{"staging@h", "f1@h_1.db", "", true},
		{"", "f1@h_1.db", "", true},
		{"staging@h", "f1@h_1.db standalone_2.db", "", true},
		{"fjord@10.0.0.3", "fjord@10.0.0.1_1.db fjord@10.0.0.2_2.db", "", true},
		{"fjord@10.0.0.3", "fjord@10.0.0.1_1.db", "fjord@10.0.0.1_1.db", false},
		{"fjord@10.0.0.3", "fjord@10.0.0.1_9.db fjord@10.0.0.2_2.db", "fjord@10.0.0.1_9.db", false},
		{"f1@h", "standalone_1.db", "standalone_1.db", false},
		{"", "f1@h_9.db", "f1@h_9.db", false},
		{"f1@h", "f2@h_1.db nightly_20261231.db", "nightly_20261231.db", false},
		{"", "standalone_2_9.db standalone_1.db", "standalone_2_9.db", false},
		{"f_1@h", "f_1@h_2_9.db", "f_1@h_2_9.db", false},
		{"", "standalone_9.db standalone_2_9.db", "standalone_9.db", true},
		{"", "standalone_9.db backup.db", "standalone_9.db", true},
	} {
		var log bytes.Buffer
		o := options(folderWith(t, strings.Fields(c.files)...), c.node, 9)
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		s, err := Open(o)
		must(t, err)
		got := contents(t, s)["was/"]
		must(t, s.Close(t.Context()))
		if got != c.want || filepath.Base(s.Path()) != o.fileName() || strings.Contains(log.String(), "unused=") != c.warns {
			t.Errorf("%+v: has taken %q as %s, and logged %q", c, got, s.Path(), &log)
		}
	}
}

func TestNodeWaitsForItsPredecessor(t *testing.T) {
	for _, names := range [][2]string{{"", ""}, {"a@h", "a@h"}, {"", "a@h"}, {"a@h", ""}} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			o := options(t.TempDir(), names[1], 1)
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
			old := open(t, o.Base, names[0], 1)
			old.Put(Records, "a", "", []byte("1"))
			time.AfterFunc(time.Second, func() { _ = open(t, o.Base, "other@h", 2).Close(t.Context()) }) // needs the folder's lock
			time.AfterFunc(3*predecessorWait, func() { _ = old.Close(t.Context()) })
			s, err := Open(o)
			must(t, err)
			if got := contents(t, s); got["a/"] != "1" || !strings.Contains(log.String(), "another process uses "+old.Path()) {
				t.Errorf("%q: %s has %v, and the log %q", names, s.Path(), got, &log)
			}
			must(t, s.Close(t.Context()))
		})
	}
}

func TestRenamedPodWaitsBriefly(t *testing.T) {
	for runs, want := range map[time.Duration]int{predecessorWait / 2: 1, 2 * predecessorWait: 0} {
		synctest.Test(t, func(t *testing.T) {
			base := folderWith(t, "fjord@10.0.0.1_1.db")
			old := open(t, base, "fjord@10.0.0.1", 1)
			time.AfterFunc(runs, func() { _ = old.Close(t.Context()) })
			s := open(t, base, "fjord@10.0.0.2", 1)
			if got := contents(t, s); len(got) != want {
				t.Errorf("beside a node that runs for %s: %v", runs, got)
			}
			time.Sleep(runs)
			must(t, s.Close(t.Context()))
		})
	}
}

func TestWaitsThatEndWithoutAFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, stop := options(t.TempDir(), "a@h", 2), make(chan struct{})
		first := open(t, o.Base, "a@h", 1)
		if _, err := Open(o); err == nil || errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "a@h is in use") {
			t.Errorf("a second node of one name: %v", err)
		}
		held, err := lockFolder(filepath.Join(o.Base, Folder))
		must(t, err)
		o.Node, o.Stop = "b@h", stop
		time.AfterFunc(time.Minute, func() { close(stop) })
		if _, err := Open(o); !errors.Is(err, errInUse) || errors.Is(err, ErrUnavailable) {
			t.Errorf("a stop while the folder is locked: %v", err)
		}
		must(t, errors.Join(held.Close(), first.Close(t.Context())))
	})
}

func TestServersKeepTheirNumberedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := []string{"standalone_1.db", "standalone_2_1.db"}
		base := folderWith(t, names...)
		for _, name := range names {
			s := open(t, base, "", 1)
			defer s.Close(t.Context())
			if got := contents(t, s)["was/"]; got != name || filepath.Base(s.Path()) != name {
				t.Errorf("%s was %s, want %s", s.Path(), got, name)
			}
		}
	})
}

// Root may open every file, so these are errors that it gets too. TestBadDisks has a read-only disk.
func TestStateThatCannotBeOpenedStopsTheNode(t *testing.T) {
	for _, link := range []string{Folder, filepath.Join(Folder, "standalone_1.db")} {
		base := t.TempDir()
		link = filepath.Join(base, link)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(link), folderMode), os.Symlink(filepath.Join(base, "not mounted"), link)))
		if _, err := Open(options(base, "", 1)); !errors.Is(err, errUnusable) || errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), link) {
			t.Errorf("%s: %v", link, err)
		}
	}
}

func TestChangesToTheOpenFileAreNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		change func(path string, earlier []byte) error
		want   error
	}{
		"deleted": {func(path string, _ []byte) error { return os.RemoveAll(filepath.Dir(path)) }, ErrDetached},
		"replaced": {func(path string, earlier []byte) error {
			return errors.Join(os.Remove(path), os.WriteFile(path, earlier, fileMode))
		}, ErrDetached},
		"overwritten": {func(path string, earlier []byte) error { return os.WriteFile(path, earlier, fileMode) }, ErrBroken},
		"truncated":   {func(path string, _ []byte) error { return os.Truncate(path, 0) }, ErrBroken},
	} {
		s := open(t, t.TempDir(), "", 1)
		earlier, err := os.ReadFile(s.Path())
		s.Put(Records, "a", "", []byte("1"))
		must(t, errors.Join(err, s.Sync(t.Context()), c.change(s.Path(), earlier)))
		s.Put(Records, "b", "", []byte("2"))
		if err := s.Sync(t.Context()); !errors.Is(err, ErrNotStored) || !errors.Is(err, c.want) || !errors.Is(s.Err(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
		if err := s.Close(t.Context()); !errors.Is(err, c.want) {
			t.Errorf("%s: the stop reports %v", name, err)
		}
	}
}
