package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// AwaitsUpload reports whether a directory has files that must still reach a bucket. Unlike
// Pending it ignores the journal of a recording without a bucket, which exists until the
// recording's files are synced. A journal that cannot be read counts.
func AwaitsUpload(folder string) bool {
	entries, _ := os.ReadDir(folder)
	return slices.ContainsFunc(entries, func(file fs.DirEntry) bool {
		if !journalPattern.MatchString(file.Name()) {
			return false
		}
		f, err := os.Open(filepath.Join(folder, file.Name()))
		if err != nil {
			return !errors.Is(err, fs.ErrNotExist)
		}
		defer f.Close()
		e, err := parseEntry(f)
		return err != nil || !e.Local
	})
}
