package store

import (
	"errors"
	"os"
	"syscall"
)

// Hold marks a directory as in use until release is called or the process ends. Nodes that
// share FJ_RESOURCES_BASE_PATH leave each other's directories alone when they start.
func Hold(folder string) (release func()) {
	f, err := os.Open(folder)
	if err != nil {
		return func() {}
	}
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) // some file systems have no locks
	return func() { _ = f.Close() }
}

// Held reports whether any process holds a directory, or has locked a file.
func Held(folder string) bool {
	f, err := os.Open(folder)
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
