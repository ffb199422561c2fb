package recording

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

const (
	// ExportFolder has hard links to meeting files and images under the paths that users have chosen.
	ExportFolder = store.ExportFolder
	// exportList is a file in a part's directory. Each line has the name of a file, a tab, and its link.
	exportList = "exports.txt"
)

// export links a file of a part below ExportFolder. It replaces an earlier file, so see exportKey.
func (l *Library) export(f *folder, name, to string) error {
	list, err := os.OpenFile(filepath.Join(f.path, exportList), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		_, err = fmt.Fprintf(list, "%s\t%s\n", name, to)
		err = cmp.Or(err, durable.SyncFile(list), list.Close(), durable.SyncFolder(f.path))
	}
	link := filepath.Join(l.Root, ExportFolder, to)
	if err = cmp.Or(err, durable.MkdirAll(filepath.Dir(link), 0o755)); err == nil {
		_ = os.Remove(link)
		err = durable.Link(filepath.Join(f.path, name), link)
	}
	if err != nil {
		return fmt.Errorf("%s is only in its recording's directory: %w", name, err)
	}
	return nil
}

// exports has the names of a part's exported files, with the paths of their links.
func (l *Library) exports(dir string) iter.Seq2[string, string] {
	return func(yield func(name, link string) bool) {
		list, _ := os.ReadFile(filepath.Join(dir, exportList)) // most parts have none
		for line := range strings.Lines(string(list)) {
			name, to, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
			if plain(name) && filepath.IsLocal(to) && !yield(name, filepath.Join(l.Root, ExportFolder, to)) {
				return
			}
		}
	}
}

// exported returns the absolute path and the key of the link that export has made last for a file, which is relative
// to Root. Without a link it returns the file itself, and no key.
func (l *Library) exported(file string) (location, key string) {
	file = filepath.Join(l.Root, file)
	location = file
	part := filepath.Dir(file) // may be the mirror, which lacks the list
	for _, dir := range l.find(filepath.Base(filepath.Dir(part)), filepath.Base(part)) {
		for name, link := range l.exports(dir) {
			own, _ := isExport(file, link) // the file itself is always a right answer
			if own && name == filepath.Base(file) {
				location = link
				key, _ = filepath.Rel(filepath.Join(l.Root, ExportFolder), link) // it is below that
			}
		}
	}

	location, _ = filepath.Abs(location) // it fails only without a working directory
	return location, key
}

// isExport reports whether a path below ExportFolder has a part's file. A move to another machine may have
// turned the link into a copy. One with further names belongs to a later recording, even if its content is equal.
func isExport(file, link string) (bool, error) {
	original, originalErr := os.Lstat(file)
	exported, exportedErr := os.Lstat(link)
	if isAbsent(originalErr) || isAbsent(exportedErr) {
		return false, nil
	}
	err := cmp.Or(originalErr, exportedErr)
	if err != nil {
		return false, err
	}

	if os.SameFile(original, exported) {
		return true, nil
	}
	stat, known := exported.Sys().(*syscall.Stat_t)
	hasFurtherNames := known && stat.Nlink > 1
	if hasFurtherNames || !exported.Mode().IsRegular() || exported.Size() != original.Size() {
		return false, nil
	}

	originalSum, originalErr := contentSum(file)
	exportedSum, exportedErr := contentSum(link)
	err = cmp.Or(originalErr, exportedErr)
	return err == nil && bytes.Equal(originalSum, exportedSum), err
}

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG)
}

func contentSum(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return sum.Sum(nil), err
}

// removeExports deletes the exported files of a part that no later recording has replaced.
func (l *Library) removeExports(dir string) error {
	// Unlike for other readers, an unreadable list must not count as an empty one.
	_, err := os.ReadFile(filepath.Join(dir, exportList))
	if isAbsent(err) {
		return nil
	}
	if err != nil {
		return err
	}

	for name, link := range l.exports(dir) {
		own, err := isExport(filepath.Join(dir, name), link)
		if own {
			err = durable.Remove(link)
		}
		if err != nil && !isAbsent(err) {
			return err
		}
	}
	return nil
}
