package cordon

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// Store is this node's Set. It logs every change and keeps the Set in a file, because the only
// Fjord node of a cluster has no other node to restore it from.
type Store struct {
	path string // "": memory only
	log  *slog.Logger

	// Readers take no lock, so that placement never waits for the disk.
	current atomic.Pointer[Set]
	fileErr atomic.Pointer[error]
	mu      sync.Mutex // orders changes and their writes
}

// Open reads the file at path, if there is one. A file that it cannot read does not stop the
// node: FileError reports it.
func Open(path string, log *slog.Logger) *Store {
	s := &Store{path: path, log: log}
	s.current.Store(&Set{})
	if path != "" {
		stored, err := read(path)
		s.noteFile("read", err)
		s.replace(stored)
	}
	return s
}

// Set returns the current decisions.
func (s *Store) Set() Set { return *s.current.Load() }

// Has reports whether a node is cordoned.
func (s *Store) Has(name string) bool { return s.Set().Has(name) }

// FileError is the failure of the last attempt to read or write the file, or nil.
func (s *Store) FileError() error {
	if err := s.fileErr.Load(); err != nil {
		return *err
	}
	return nil
}

// Decide cordons a node or lifts its cordon.
func (s *Store) Decide(name string, cordoned bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next, err := s.Set().Decide(name, cordoned, time.Now())
	if err == nil {
		s.commit(next)
	}
	return err
}

// SetRemoved records that a node has left for good, or has returned. It reports whether that is new.
func (s *Store) SetRemoved(name string, removed bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.Set()[name]
	if old.Removed == removed {
		return false
	}
	s.commit(s.Set().Merge(Set{name: {Removed: removed, At: max(time.Now().UnixMilli(), old.At+1)}}))
	return true
}

// Merge adds the decisions of another node.
func (s *Store) Merge(other Set) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if next := s.Set().Merge(other); !maps.Equal(next, s.Set()) {
		s.commit(next)
	}
}

func (s *Store) commit(next Set) {
	s.replace(next)
	if s.path != "" {
		s.noteFile("write", save(s.path, next))
	}
}

func (s *Store) replace(next Set) {
	old := *s.current.Swap(&next)
	for _, name := range slices.Sorted(maps.Keys(next)) {
		switch {
		case next[name].Removed && !old[name].Removed:
			s.log.Info("node is removed, and is not reported as missing", "node", name)
		case next.Has(name) && !old.Has(name):
			s.log.Info("node is cordoned and gets no new rooms", "node", name)
		case !next.Has(name) && old.Has(name):
			s.log.Info("cordon lifted, node gets new rooms again", "node", name)
		}
	}
}

func (s *Store) noteFile(verb string, err error) {
	if err != nil {
		err = fmt.Errorf("cannot %s %s: %w", verb, s.path, err)
		s.log.Error("cordons survive a restart only if another Fjord node is running", "error", err)
	}
	s.fileErr.Store(&err)
}

func read(path string) (Set, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Set{}, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, MaxEncoded+1))
	if err != nil {
		return nil, err
	}
	return Decode(text)
}

// save merges with the file, because several nodes may share a folder. It replaces a damaged
// file, but not that of a newer release.
func save(path string, s Set) error {
	stored, err := read(path)
	if errors.Is(err, ErrVersion) {
		return err
	}
	if err := durable.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.Replace(path, durable.SharedDraft(path), func(draft string) error {
		err := os.WriteFile(draft, append(stored.Merge(s).Encode(), '\n'), 0o644)
		if err != nil {
			return err
		}
		return os.Chmod(draft, 0o644) // whatever the umask, because the other nodes may run as other users
	})
}
