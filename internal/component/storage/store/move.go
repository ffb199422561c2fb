package store

import (
	"os"
	"path/filepath"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// MoveFolder durably renames a directory whose files are synced. It returns fs.ErrExist if the new
// name is taken.
func MoveFolder(from, to string) error {
	parent := filepath.Dir(to)
	if err := MakeFolder(parent); err != nil {
		return err
	}
	err := durable.Rename(from, to)
	if err != nil {
		return err
	}
	return durable.SyncParents(parent, filepath.Dir(filepath.Dir(parent))) // the room's directory and its parent may be new
}

// MoveFiles durably moves synced files into a directory that exists.
func MoveFiles(from, to string) error {
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		if err == nil {
			err = durable.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
		}
	}
	return err
}
