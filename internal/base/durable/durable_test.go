package durable_test

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEveryChangeSurvivesAPowerLoss(t *testing.T) {
	disk := powerloss.New(t)
	at := func(name string) string { return filepath.Join(disk.Root, name) }
	done := func(err error) {
		t.Helper()
		must(t, err)
		disk.ExpectAllSynced()
	}
	done(durable.MkdirAll(at("a/b/c"), 0o755))
	done(durable.WriteFile(at("a/b/c/file"), []byte("first"), 0o600))
	done(durable.WriteFile(at("a/b/c/file"), []byte("second"), 0o600))
	done(durable.Create(at("key"), []byte("key"), 0o400))
	done(durable.Link(at("key"), at("a/link")))
	done(durable.Rename(at("a/b/c"), at("moved")))
	done(durable.Remove(at("key")))
	done(durable.RemoveAll(at("a")))
	done(durable.RemoveAll(at("a/b/missing")))
	got := powerloss.Files(t, disk.Synced())
	if !maps.Equal(got, map[string]string{"moved/file": "second"}) {
		t.Errorf("on disk: %q", got)
	}
}

func TestReplacedFileIsWholeAtEveryMoment(t *testing.T) {
	disk := powerloss.New(t)
	name := filepath.Join(disk.Root, "file")
	must(t, durable.WriteFile(name, []byte("old"), 0o600))
	stop := durable.Observe(func(synced *os.File) {
		present, _ := os.ReadFile(name)
		if (synced.Name() == disk.Root) != (string(present) == "new") {
			t.Errorf("the file has %q at the sync of %s", present, synced.Name())
		}
	})
	defer stop()
	must(t, durable.WriteFile(name, []byte("new"), 0o600))
}

func TestFailedWritesChangeNothing(t *testing.T) {
	folder := t.TempDir()
	name, full := filepath.Join(folder, "file"), errors.New("the disk is full")
	must(t, durable.Create(name, []byte("old"), 0o600))
	must(t, os.Link(name, name+durable.DraftSuffix)) // a write to this draft of a crash would change the file
	err := durable.Replace(name, name+durable.DraftSuffix, func(draft string) error { return errors.Join(os.WriteFile(draft, []byte("n"), 0o600), full) })
	if !errors.Is(err, full) {
		t.Errorf("Replace: %v", err)
	}
	err = durable.Create(name, []byte("new"), 0o600)
	if !errors.Is(err, fs.ErrExist) {
		t.Errorf("Create: %v", err)
	}
	got := powerloss.Files(t, folder)
	if !maps.Equal(got, map[string]string{"file": "old"}) {
		t.Errorf("on disk: %q", got)
	}
}
