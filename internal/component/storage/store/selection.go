package store

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// Selection limits an upload to some files of its directory. The others stay on disk.
type Selection struct {
	Only   string `json:"only,omitempty"`
	Except string `json:"except,omitempty"`
	// A file whose name begins with Rename has a key that begins with To instead, without the entry's
	// prefix. The user has chosen that key, so the file replaces an object that has it.
	Rename string `json:"rename,omitempty"`
	To     string `json:"to,omitempty"`
}

func (s Selection) has(name string) bool { return name != s.Except && (s.Only == "" || name == s.Only) }

// hasExcepted reports whether the file that the upload leaves on disk exists.
func (up *Upload) hasExcepted() bool {
	except := up.entry.Selection.Except
	info, err := os.Lstat(filepath.Join(up.Folder(), except))
	return except != "" && err == nil && info.Size() > 0
}

// forgetSelection deletes the journal and the selected files, and their directories if nothing else is in them.
func (up *Upload) forgetSelection() (failure error) {
	files, err := up.files()
	if err := errors.Join(err, durable.Remove(up.journal)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	up.removeCompanions()
	for _, dir := range up.folders() {
		for _, f := range files {
			_ = os.Remove(filepath.Join(dir, f.name)) // the mirror may lack it
		}
		if os.Remove(dir) == nil {
			_ = os.Remove(filepath.Dir(dir))
		}
		failure = cmp.Or(failure, durable.SyncFolder(dir))
	}
	return failure
}
