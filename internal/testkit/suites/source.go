package main

import (
	"fmt"
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// test is a function that go test runs: a test, a fuzz target's seeds, or an example.
type test struct {
	name   string
	folder string // of its package, such as ./node/pg
	tag    string // the build tag that it needs, if any
	soak   bool   // it has the directive soakDirective
}

// soakDirective marks a test that only make soak runs. It is the last line of the test's doc
// comment, and a reason follows it.
const soakDirective = "//fjord:soak"

var testFunc = regexp.MustCompile(`^func ((?:Test|Fuzz|Example)(?:[^a-z(]\w*)?)\(`)

// findTests lists the tests below root that build on this system, without the benchmarks of make bench.
func findTests(root string) ([]test, error) {
	var tests []test
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == root {
			return err
		}
		relative, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.ContainsAny(d.Name()[:1], "._") || d.Name() == "node_modules" || d.Name() == "testdata" ||
			slices.Contains([]string{"bin", "build", "dist"}, relative)) {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		folder := strings.TrimSuffix("./"+filepath.ToSlash(filepath.Dir(relative)), "/.")
		for _, tag := range []string{"", "interop", "e2e"} {
			target := build.Default
			target.BuildTags = []string{"nomsgpack", tag}
			if builds, err := target.MatchFile(filepath.Split(name)); err != nil {
				return err
			} else if builds {
				found, err := testsOfFile(name, folder, tag)
				tests = append(tests, found...)
				return err
			}
		}
		return nil
	})
	return tests, err
}

func testsOfFile(name, folder, tag string) ([]test, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var tests []test
	marked := false
	for i, line := range strings.Split(string(text), "\n") {
		m := testFunc.FindStringSubmatch(line)
		if m != nil && m[1] != "TestMain" {
			tests = append(tests, test{name: m[1], folder: folder, tag: tag, soak: marked})
		} else if marked {
			return nil, fmt.Errorf("%s:%d: %s must be directly above a test function", name, i, soakDirective)
		}
		var reason string
		if reason, marked = strings.CutPrefix(line, soakDirective); marked && strings.TrimSpace(reason) == "" {
			return nil, fmt.Errorf("%s:%d: %s needs a reason", name, i+1, soakDirective)
		}
	}
	return tests, nil
}
