package statestore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// IsRestorable reports whether a start considers a file in the state folder, by its name.
func IsRestorable(path string) bool {
	name := filepath.Base(path)
	return strings.HasSuffix(name, extension) && !strings.HasPrefix(name, ".")
}

// UnusedBackups lists the files that an operator may have meant to restore, and that no node uses.
// It reads the folder again, so it also finds a file that was copied there after the start.
func (s *Store) UnusedBackups() []string {
	if s == nil {
		return nil
	}

	beside := filesIn(filepath.Dir(s.path), func(name string) bool {
		return IsRestorable(name) && !nodeFile.MatchString(name) && name != filepath.Base(s.path)
	})
	return slices.Concat(beside, s.ignoredFiles())
}

// ignoredFiles are those that no start considers, because of their names or their place.
func (s *Store) ignoredFiles() []string {
	folder := filepath.Dir(s.path)
	ignored := filesIn(folder, func(name string) bool {
		isDraft := strings.HasPrefix(name, ".") || strings.HasSuffix(name, extension+durable.DraftSuffix)
		return !IsRestorable(name) && !isDraft && !copyName.MatchString(name)
	})
	if !s.created {
		return ignored // a container may keep its backups beside the folder
	}

	above := filesIn(filepath.Dir(folder), IsRestorable)
	nested := filesIn(filepath.Join(folder, Folder), IsRestorable) // as after cp -r into the existing folder
	return slices.Concat(ignored, above, nested)
}

func (s *Store) warnOfIgnored() {
	ignored := s.ignoredFiles()
	if len(ignored) > 0 {
		s.log.Warn("Ignoring files that are not in the folder state, or whose names do not end with .db. "+
			"To restore one, stop the node, and rename that file to the node's own",
			"own", s.path, "ignored", strings.Join(ignored, " "))
	}
}

func filesIn(folder string, wanted func(name string) bool) (paths []string) {
	entries, _ := os.ReadDir(folder) // the result is only advice
	for _, entry := range entries {
		if !entry.IsDir() && wanted(entry.Name()) {
			paths = append(paths, filepath.Join(folder, entry.Name()))
		}
	}
	return paths
}
