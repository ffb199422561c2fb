package store

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func exportedNames(root string) int {
	names, _ := filepath.Glob(filepath.Join(root, ExportFolder, "talk", "*"))
	return len(names)
}

func TestExportsAreOnlyTheOwnFilesOfAnEgress(t *testing.T) {
	root := t.TempDir()
	uploads := New(t.Context(), Options{Root: root})
	send := func(component string, files map[string]string) {
		up, err := uploads.Begin(filepath.Join(root, "spool", component), Entry{Room: "r", Component: component, Kind: KindSegments, Local: true})
		for key, content := range files {
			if err == nil {
				_, err = up.Send(t.Context(), Object{Key: "talk/" + key, Data: []byte(content)}, Condition{})
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		up.release()
	}
	send("earlier", map[string]string{"index.m3u8": "first", "0.ts": "first", "1.ts": "first"})
	send("later", map[string]string{"index.m3u8": "second", "0.ts": "second"})

	found := FindExports(root)
	if len(found) != 2 || found[0].Room != "r" || found[0].Component != "earlier" {
		t.Fatalf("found %+v", found)
	}
	if err := found[0].Delete(); err != nil || exportedNames(root) != 2 {
		t.Errorf("%d files are left, want those of the later egress: %v", exportedNames(root), err)
	}

	found[1].Prune()
	if len(FindExports(root)) != 1 {
		t.Error("the list of the later egress should be the only one")
	}
	_ = os.RemoveAll(filepath.Join(root, ExportFolder))
	found[1].Prune()
	if len(FindExports(root)) != 0 {
		t.Error("a list stays without its files")
	}
}

func TestFormatExported1(t *testing.T) {
	root, written := t.TempDir(), time.Unix(1798761600, 0)
	err := cmp.Or(os.CopyFS(filepath.Join(root, exportLists, "r"), os.DirFS("../../../../testdata/formats/exported-1")), MakeFolder(filepath.Join(root, ExportFolder, "talk")))
	put := func(name, content string, at time.Time) error {
		name = filepath.Join(root, ExportFolder, "talk", name)
		return cmp.Or(os.WriteFile(name, []byte(content), 0o600), os.Chtimes(name, at, at))
	}
	if err := cmp.Or(err, put("index.m3u8", "new", written.Add(time.Hour)), put("s_00000.ts", "media", written)); err != nil {
		t.Fatal(err)
	}

	err = FindExports(root)[0].Delete()
	if _, missing := os.Stat(filepath.Join(root, ExportFolder, "talk", "index.m3u8")); err != nil || missing != nil || exportedNames(root) != 1 {
		t.Errorf("only the replaced playlist should be left: %v, %v", err, missing)
	}
}
