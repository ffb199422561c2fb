package durable

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// ErrFolder says that a change of names is visible, but that a power loss may undo it.
var ErrFolder = errors.New("the disk has failed to store a folder")

// observers has the functions of Observe as its keys.
var observers sync.Map

// Observe calls synced after each sync of this process, until stop. Tests simulate power losses and slow disks with it.
func Observe(synced func(*os.File)) (stop func()) {
	observers.Store(&synced, nil)
	return func() { observers.Delete(&synced) }
}

// SyncFile makes the data of an open file durable, but not its name.
func SyncFile(file *os.File) error {
	err := file.Sync()
	if err != nil {
		return err
	}
	for key := range observers.Range {
		synced, ok := key.(*func(*os.File))
		if ok {
			(*synced)(file)
		}
	}
	return nil
}

// Sync makes the data of a file durable, or the names in a folder.
func Sync(name string) error {
	info, err := os.Stat(name)
	if err == nil && info.IsDir() {
		return SyncFolder(name)
	}
	return syncName(name)
}

func syncName(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	return cmp.Or(SyncFile(file), file.Close())
}

// SyncFolder makes the names in a folder durable, and the absence of deleted ones. If the folder has been deleted too,
// it syncs the nearest parent. It fails only for a fault of the disk, because some file systems cannot sync a folder.
func SyncFolder(folder string) error {
	err := syncName(folder)
	switch {
	case errors.Is(err, fs.ErrNotExist) && folder != filepath.Dir(folder):
		return SyncFolder(filepath.Dir(folder))
	case errors.Is(err, syscall.EIO), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w: %w", ErrFolder, err)
	}
	return nil
}

// SyncParents makes a path durable, by syncing each folder above it up to and including root.
func SyncParents(name, root string) (err error) {
	name, root = filepath.Clean(name), filepath.Clean(root)
	for name != root && name != filepath.Dir(name) {
		name = filepath.Dir(name)
		err = cmp.Or(err, SyncFolder(name))
	}
	return err
}
