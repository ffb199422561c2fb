package main

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// part says which tests of the suites run.
type part int

const (
	whole     part = iota
	quickPass      // make test: the short pass of each suite
	restOf         // make verify: all that the short passes leave out
)

// selection is what go test is told to run: all tests of the packages, or
// those with the names.
type selection struct {
	packages []string
	names    []string
}

// selected finds the suite's tests for a part. The tests of a suite with a build
// tag are those behind the tag, so that it does not repeat the unit tests of its
// packages, and packages without any are not even built.
func (s suite) selected(root string, p part, asRoot bool) (selection, error) {
	if soak() {
		s.except = s.tooLong
	}
	if s.tags == "" && s.except == nil {
		return selection{packages: s.packages}, nil
	}
	if s.tags == "" {
		folders, err := s.folders(root)
		return selection{packages: slices.DeleteFunc(folders, func(f string) bool { return matches(s.except, f) })}, err
	}
	if s.only != "" {
		return selection{packages: s.packages, names: []string{s.only}}, nil
	}
	tagged, err := taggedTests(root, s.tags)
	if err != nil {
		return selection{}, err
	}
	quick := regexp.MustCompile("^(" + s.quick + ")$")
	needsRoot := regexp.MustCompile(s.rootOnly)
	names := map[string]bool{}
	var sel selection
	for _, folder := range slices.Sorted(maps.Keys(tagged)) {
		if !s.has(folder) {
			continue
		}
		any := false
		for _, name := range tagged[folder] {
			if p == quickPass && !quick.MatchString(name) || p == restOf && quick.MatchString(name) ||
				s.rootOnly != "" && !asRoot && needsRoot.MatchString(name) {
				continue
			}
			names[name], any = true, true
		}
		if any {
			sel.packages = append(sel.packages, folder)
		}
	}
	slices.SortStableFunc(sel.packages, func(a, b string) int { return firstMatch(s.packages, a) - firstMatch(s.packages, b) })
	sel.names = slices.Sorted(maps.Keys(names))
	if len(sel.names) == 0 {
		return sel, fmt.Errorf("no test behind the tag %s is left to run", s.tags)
	}
	return sel, nil
}

// has says whether a folder, such as ./node/pg, is among the suite's packages.
func (s suite) has(folder string) bool { return matches(s.packages, folder) }

// folders lists the suite's packages that have tests.
func (s suite) folders(root string) ([]string, error) {
	const format = `{{if or .TestGoFiles .XTestGoFiles}}.{{slice .ImportPath (len .Module.Path)}}{{end}}`
	cmd := exec.Command("go", slices.Concat([]string{"list", "-find", "-f", format}, s.packages)...)
	cmd.Dir, cmd.Stderr = root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return strings.Fields(string(out)), nil
}

// matches says whether one of the package patterns matches a folder.
func matches(patterns []string, folder string) bool { return firstMatch(patterns, folder) >= 0 }

// firstMatch is the index of the first package pattern that matches a folder, or -1.
func firstMatch(patterns []string, folder string) int {
	return slices.IndexFunc(patterns, func(p string) bool {
		base, all := strings.CutSuffix(p, "/...")
		return folder == base || all && strings.HasPrefix(folder, base+"/")
	})
}

var (
	buildTag = regexp.MustCompile(`(?m)^//go:build (\w+)$`)
	testName = regexp.MustCompile(`(?m)^func (Test[A-Z0-9]\w*)\(`)
)

// taggedTests lists the tests in files behind a build tag, by folder.
func taggedTests(root, tag string) (map[string][]string, error) {
	tests := map[string][]string{}
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && name != root && (strings.HasPrefix(d.Name(), ".") || slices.Contains([]string{"bin", "build", "node_modules", "testdata"}, d.Name())) {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if m := buildTag.FindSubmatch(text); m == nil || string(m[1]) != tag {
			return nil
		}
		relative, err := filepath.Rel(root, filepath.Dir(name))
		folder := "./" + path.Clean(filepath.ToSlash(relative))
		for _, m := range testName.FindAllSubmatch(text, -1) {
			if string(m[1]) != "TestMain" {
				tests[folder] = append(tests[folder], string(m[1]))
			}
		}
		return err
	})
	return tests, err
}
