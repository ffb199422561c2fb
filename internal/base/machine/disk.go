package machine

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// DiskSpace implements Machine.
func (System) DiskSpace(folder string) (free, size uint64) {
	for {
		var s unix.Statfs_t
		err := unix.Statfs(folder, &s)
		if err == nil {
			return s.Bavail * uint64(s.Bsize), s.Blocks * uint64(s.Bsize)
		}
		above := filepath.Dir(folder)
		if !os.IsNotExist(err) || above == folder {
			return 0, 0
		}
		folder = above
	}
}

// AwaitDisk implements Machine.
func (System) AwaitDisk() error { return nil }
