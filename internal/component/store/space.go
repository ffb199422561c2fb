package store

import (
	"os"
	"path/filepath"
)

// HasSpace says whether the disk of a folder has so many bytes left. It is true if the
// free space is unknown.
func HasSpace(folder string, least uint64) bool {
	free, ok := Free(folder)
	return !ok || free >= least
}

// Free is how many bytes the disk of a folder has left, which need not be there yet.
func Free(folder string) (bytes uint64, ok bool) {
	for {
		free, err := freeSpace(folder)
		if err == nil {
			return free, true
		}
		above := filepath.Dir(folder)
		if !os.IsNotExist(err) || above == folder {
			return 0, false
		}
		folder = above
	}
}
