package statestore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/fjord-media/fjord/internal/base/diskspace"
)

// backupDraft is the pattern of a backup's temporary file.
const backupDraft = ".backup-*"

// Backup returns a verified copy of the records on disk, and its size. It leaves out damaged events,
// and fails for any other damage. The caller closes the copy, which frees its disk space.
//
// The copy is a temporary file, because a transaction that stays open for a slow reader would block
// the writer when the state file grows.
func (s *Store) Backup() (_ io.ReadCloser, size int64, err error) {
	s.backups.Lock()
	defer s.backups.Unlock()
	for _, folder := range s.backupFolders() {
		file, size, failure := s.backupIn(folder)
		if failure == nil {
			return file, size, nil
		}
		if errors.Is(failure, ErrUnreadable) || errors.Is(failure, ErrBroken) {
			return nil, 0, failure
		}
		err = errors.Join(err, failure)
	}
	return nil, 0, fmt.Errorf("copy %s: %w", s.path, err)
}

// backupFolders has two, because either may be full or deleted. The state file's own comes last if the
// copy would take the space that the file needs.
func (s *Store) backupFolders() []string {
	own, space := filepath.Dir(s.path), s.Space()
	if file, err := os.Stat(s.path); err == nil && space.Free < uint64(file.Size())+space.Limit(diskspace.Scarce) && space.Size > 0 {
		return []string{os.TempDir(), own}
	}
	return []string{own, os.TempDir()}
}

func (s *Store) backupIn(folder string) (*os.File, int64, error) {
	file, err := os.CreateTemp(folder, backupDraft)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = os.Remove(file.Name()) }() // the open file stays readable
	err = s.disk.view(func(tx *bolt.Tx) error {
		// The writer may not need a damaged page, so it continues.
		return asDamage(s.path, guard(func() error { return s.copyTo(tx, file.Name()) }))
	})
	if err == nil {
		err = Verify(file.Name())
	}
	var size int64
	if err == nil {
		size, err = file.Seek(0, io.SeekEnd)
	}
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, size, nil
}

func (s *Store) copyTo(tx *bolt.Tx, draft string) error {
	found, err := verifyRecords(tx, s.path)
	if err != nil {
		return err
	}
	if found.events {
		s.log.Warn("The backup leaves out damaged events, as the next start will. Check the disk", "file", s.path, "damage", found.cause)
	}
	return copyRecords(tx, draft, found, true)
}
