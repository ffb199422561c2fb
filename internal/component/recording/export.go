package recording

import (
	"cmp"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
)

const (
	// ExportFolder has hard links to meeting files and images under the paths that users have chosen.
	ExportFolder = "meeting_files"
	// exportList is a file in a part's directory. Each line has the name of a file, a tab, and its link.
	exportList = "exports.txt"
)

// export links a file of a part below ExportFolder. It replaces an earlier file, as an upload does.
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

// exported is the absolute path of a file's link, or of the file itself if no link is there.
// name is relative to Root, and the possible links are relative to ExportFolder.
func (l *Library) exported(name string, links ...string) string {
	name = filepath.Join(l.Root, name)
	for _, to := range links {
		if link := filepath.Join(l.Root, ExportFolder, to); sameFile(name, link) {
			name = link
		}
	}
	absolute, _ := filepath.Abs(name) // it fails only without a working directory
	return absolute
}

func sameFile(a, b string) bool {
	first, _ := os.Lstat(a)
	second, _ := os.Lstat(b)
	return os.SameFile(first, second)
}

// removeExports deletes the links of a part that no later recording has replaced.
func (l *Library) removeExports(dir string) {
	for name, link := range l.exports(dir) {
		if sameFile(filepath.Join(dir, name), link) {
			_ = durable.Remove(link)
		}
	}
}
