package store

import (
	"os"
	"path/filepath"
)

// MoveFolder durably renames a directory whose files are synced. It returns fs.ErrExist if the new
// name is taken.
func MoveFolder(from, to string) error {
	parent := filepath.Dir(to)
	if err := MakeFolder(parent); err != nil {
		return err
	}
	syncFolder(from)
	if err := os.Rename(from, to); err != nil {
		return err
	}
	syncFolder(parent)
	syncFolder(filepath.Dir(parent))
	return nil
}

// MoveFiles durably moves synced files into a directory that exists.
func MoveFiles(from, to string) error {
	defer syncFolder(to)
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		if err == nil {
			err = os.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
		}
	}
	return err
}
