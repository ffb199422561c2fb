package fjord_test

import "testing"

// TestFilesAreReplacedInOnePlace: a rename without the right syncs can lose a file in a power loss.
func TestFilesAreReplacedInOnePlace(t *testing.T) {
	set, files := sources(t)
	for _, f := range files {
		if f.test || anyMatches([]string{"internal/base/durable", "examples/...", "internal/testkit/...", "test/...", "release"}, f.folder) {
			continue
		}
		if f.path == "internal/component/recording/folder.go" { // it adds names for writers of media, and its checkpoints sync them
			continue
		}
		for _, decl := range f.syntax.Decls {
			calls := callsIn(decl)
			if calls["os.Rename"] || calls["syscall.Rename"] || calls["unix.Rename"] {
				t.Errorf("%s: renames a file; use durable.Replace or durable.Rename", set.Position(decl.Pos()))
			}
		}
	}
}
