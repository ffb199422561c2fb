package store

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
)

// Journal is an upload as the disk has it, whichever node runs it. Its secrets stay sealed.
type Journal struct {
	Entry // zero if it is unreadable
	path  string
}

// Journals reads those of a directory.
func Journals(folder string) (list []Journal) {
	for _, path := range journalsIn(folder) {
		text, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) { // its upload has just ended
			continue
		}

		e, err := parseEntry(bytes.NewReader(text))
		if err != nil {
			e = Entry{}
		}
		list = append(list, Journal{e, path})
	}
	return list
}

// IsOpen reports whether its component writes the files, or may continue them.
func (j Journal) IsOpen() bool { return j.Component != "" && !j.Closed }

// Cancel deletes the journal and leaves the media. The upload then ends with a failure.
func (j Journal) Cancel() error { return (&Upload{journal: j.path}).forget(false) }
