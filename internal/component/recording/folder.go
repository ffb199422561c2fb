package recording

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// unfinishedSuffix marks a file of createWhole. Uploads ignore it.
const unfinishedSuffix = durable.DraftSuffix

// folder writes the files of one part, each with a hard link in the mirror.
type folder struct {
	path       string
	mirror     string // "": there is none
	mirrorName string // mirror, relative to the library's root

	mu   sync.Mutex
	open map[*store.Appender]bool
}

// create makes a file. The caller passes it to close in the end.
func (f *folder) create(name string) (*store.Appender, error) {
	file, err := store.NewAppender(filepath.Join(f.path, name))
	if err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	f.adopt(name, file)
	return file, nil
}

// createWhole is create for a file that appears only when fill has succeeded. If it succeeds an earlier
// file, it waits for the disk, so that a power loss leaves one of the two. Otherwise the next sync does.
func (f *folder) createWhole(name string, succeeds bool, fill func(*store.Appender) error) (*store.Appender, error) {
	path := filepath.Join(f.path, name)
	file, err := store.NewAppender(path + unfinishedSuffix)
	if err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	rename := os.Rename
	if succeeds {
		rename = durable.Rename
	}
	err = fill(file)
	if err == nil {
		err = rename(path+unfinishedSuffix, path)
	}
	if err != nil {
		_, _ = file.Close(), os.Remove(path+unfinishedSuffix)
		return nil, fmt.Errorf("recording: %w", err)
	}
	f.adopt(name, file)
	return file, nil
}

func (f *folder) adopt(name string, file *store.Appender) {
	f.link(name)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open[file] = true
}

func (f *folder) close(file *store.Appender) error {
	f.mu.Lock()
	delete(f.open, file)
	f.mu.Unlock()
	return cmp.Or(file.Sync(), file.Close())
}

// sync makes the open files and all names durable.
func (f *folder) sync() error {
	f.mu.Lock()
	files := slices.Collect(maps.Keys(f.open))
	f.mu.Unlock()
	for _, file := range files {
		if err := file.Sync(); err != nil {
			return fmt.Errorf("recording: %w", err)
		}
	}
	err := durable.SyncFolder(f.path)
	if f.mirror != "" {
		err = cmp.Or(err, durable.SyncFolder(f.mirror))
	}
	return err
}

// replace writes a whole file durably.
func (f *folder) replace(name string, text []byte) error {
	if err := durable.WriteFile(filepath.Join(f.path, name), text, 0o644); err != nil {
		return fmt.Errorf("recording: %w", err)
	}
	f.link(name)
	return nil
}

// keep gives a finished draft its name, and returns its size.
func (f *folder) keep(draft, name string) (int64, error) {
	info, err := os.Stat(draft)
	if err = cmp.Or(err, durable.Rename(draft, filepath.Join(f.path, name))); err != nil {
		return 0, err
	}

	f.link(name)
	return info.Size(), nil
}

// link ignores errors: the mirror is only a second name, and may have been deleted.
func (f *folder) link(name string) {
	if f.mirror == "" {
		return
	}
	next := filepath.Join(f.path, name+".link.new")
	if os.Link(filepath.Join(f.path, name), next) == nil {
		_ = os.Rename(next, filepath.Join(f.mirror, name))
		_ = os.Remove(next) // rename keeps it if both are one file already
	}
}

func (f *folder) remove(name string) {
	_ = os.Remove(filepath.Join(f.path, name))
	if f.mirror != "" {
		_ = os.Remove(filepath.Join(f.mirror, name))
	}
}

func (f *folder) removeIfEmpty() {
	for _, dir := range []string{f.path, f.mirror} {
		if dir != "" && os.Remove(dir) == nil {
			_ = os.Remove(filepath.Dir(dir))
		}
	}
}
