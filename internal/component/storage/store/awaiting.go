package store

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"
)

// AwaitsUpload reports whether a directory has files that must still reach a bucket. Unlike
// Pending it ignores the journal of a recording without a bucket, which exists until the
// recording's files are synced. A journal that cannot be read counts.
func AwaitsUpload(folder string) bool {
	return slices.ContainsFunc(journalsIn(folder), func(journal string) bool {
		f, err := os.Open(journal)
		if err != nil {
			return !errors.Is(err, fs.ErrNotExist)
		}
		defer f.Close()
		e, err := parseEntry(f)
		return err != nil || !e.Local
	})
}

// LastWrite is the newest time of modification in a recording's directory. It is zero while any node writes
// or uploads the recording, and if the directory is unreadable.
func LastWrite(folder string) (last time.Time) {
	entries, err := os.ReadDir(folder)
	if err != nil || Held(folder) {
		return time.Time{}
	}
	if info, err := os.Stat(folder); err == nil && len(entries) == 0 { // otherwise a copy would make the recording young
		return info.ModTime()
	}

	for _, e := range entries {
		info, err := e.Info()
		if err != nil || journalPattern.MatchString(e.Name()) {
			return time.Time{}
		}
		if info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}
