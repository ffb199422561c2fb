package statestore

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestUnusedBackupsAreNoneOfFjordsOwnFiles(t *testing.T) {
	base := folderWith(t, "standalone_9.db", "other@h_1.db", "standalone_9.db.version-1", "other@h_1.db.new", ".backup-1", "nightly.db", "nightly.db.bak")
	must(t, os.WriteFile(filepath.Join(base, "kept-here.db"), nil, fileMode))
	must(t, os.Mkdir(filepath.Join(base, Folder, "lost+found"), folderMode))

	got := open(t, base, "", 9).UnusedBackups()
	want := []string{filepath.Join(base, Folder, "nightly.db"), filepath.Join(base, Folder, "nightly.db.bak")}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
