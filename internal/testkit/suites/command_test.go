package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// addScripts gives the project those of the repository, which the runner needs for its cache of linked programs.
func (p project) addScripts() {
	p.t.Helper()
	scripts, err := filepath.Abs("../../../scripts")
	if err == nil {
		err = os.Symlink(scripts, filepath.Join(p.dir, "scripts"))
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

func TestOnlyChangedProgramsAreLinkedAgain(t *testing.T) {
	p := newProject(t)
	p.addScripts()
	m := mode{linkCache: filepath.Join(t.TempDir(), "with space")}
	// linked runs the suite, and reports whether that has replaced the one kept program.
	linked := func() bool {
		t.Helper()
		p.run(m, 0, "unit")
		kept, _ := filepath.Glob(filepath.Join(m.linkCache, "*", "*", "*"))
		if len(kept) != 1 {
			t.Fatalf("the cache has %q, want one program", kept)
		}
		marker := time.Unix(1e9, 0)
		info, err := os.Stat(kept[0])
		if err != nil || os.Chtimes(kept[0], marker, marker) != nil {
			t.Fatal("cannot mark the program:", err)
		}
		return !info.ModTime().Equal(marker)
	}

	p.write("name/name.go", "package name\n\nfunc Of() string { return `old` }\n")
	p.add("a", "", "func TestA(t *testing.T) { t.Run(subtest, func(t *testing.T) { first(t) }) }")
	p.write("a/b_test.go", "package p\n\nimport \"example.com/p/name\"\n\nvar subtest = name.Of()\n")
	if !linked() {
		t.Error("the first run has not linked the program")
	}
	if linked() {
		t.Error("the second run has linked the same program again")
	}
	p.write("name/name.go", "package name\n\nfunc Of() string { return `new` }\n")
	if !linked() {
		t.Error("a change of an imported package has not replaced the program")
	}
	p.ran("a.TestA/new", "a.TestA/old", "a.TestA/old")
}
