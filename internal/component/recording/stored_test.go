package recording

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// TestStoredRecordings: recordings of every format are listed and served, and a repair finds
// them whole. See docs/develop/formats.md.
func TestStoredRecordings(t *testing.T) {
	for format, files := range map[string]int{"mp4-1": 2, "mp4-2": 2, "webm-1": 2, "msr-1": 3} {
		sample, library := filepath.Join("../../../testdata/formats", format), &Library{Root: t.TempDir()}
		dir := filepath.Join(library.Root, Folder, "lobby", "part_2026-12-26 01:33:23.043304Z")
		if err := errors.Join(os.CopyFS(dir, os.DirFS(sample)), Repair(dir)); err != nil {
			t.Fatal(err)
		}
		list, err := library.List()
		if err != nil || len(list) != 1 || len(list[0].Files) != files {
			t.Fatalf("%s: %+v %v", format, list, err)
		}
		for _, file := range list[0].Files {
			f, err := library.Open("lobby", list[0].Part, file.Name)
			if err != nil {
				t.Fatal(err)
			}
			got, _ := io.ReadAll(f)
			want, err := os.ReadFile(filepath.Join(sample, file.Name))
			if errors.Join(err, f.Close()) != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: %d of %d bytes", file.Name, len(got), len(want))
			}
		}
	}
}
