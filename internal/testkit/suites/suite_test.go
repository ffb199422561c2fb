package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// Every test behind a build tag belongs to one suite, or nobody would run it.
func TestEveryTaggedTestIsInASuite(t *testing.T) {
	found := 0
	for _, tag := range []string{"interop", "e2e"} {
		tests, err := taggedTests(root, tag)
		if err != nil {
			t.Fatal(err)
		}
		for folder, names := range tests {
			found += len(names)
			in := 0
			for _, s := range suites {
				if s.tags == tag && s.has(folder) && s.only != "" && !slices.Contains(names, s.only) {
					t.Errorf("%s has no %s", folder, s.only)
				}
				if s.tags == tag && s.has(folder) && s.only == "" {
					in++
				}
			}
			if in != 1 {
				t.Errorf("%s: %d suites run its tests behind the tag %s, want one", folder, in, tag)
			}
		}
	}
	if found < 100 {
		t.Errorf("only %d tagged tests found", found)
	}
}

// A short pass names tests that exist; together with the rest it is the whole.
func TestParts(t *testing.T) {
	for name, s := range suites {
		if s.tags == "" {
			continue
		}
		all, err := s.selected(root, whole, true)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		parts := [2]selection{}
		if s.quick != "" {
			if parts[0], err = s.selected(root, quickPass, true); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			for _, test := range strings.Split(s.quick, "|") {
				if !slices.Contains(parts[0].names, test) {
					t.Errorf("%s: its short pass names %s, which is not there", name, test)
				}
			}
		}
		if parts[1], err = s.selected(root, restOf, true); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		both := slices.Sorted(slices.Values(slices.Concat(parts[0].names, parts[1].names)))
		if !slices.Equal(both, all.names) {
			t.Errorf("%s: the short pass and the rest run %d tests, the whole has %d", name, len(both), len(all.names))
		}
	}
}

// Users without root run the other tests.
func TestRootOnly(t *testing.T) {
	s := suites["interop"]
	sel, err := s.selected(root, whole, false)
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(sel.names, regexp.MustCompile(s.rootOnly).MatchString) {
		t.Errorf("a test that matches %s runs without root", s.rootOnly)
	}
}

// The race run covers new packages by default, and each of its exceptions names a package that exists.
func TestRaceExceptions(t *testing.T) {
	t.Setenv("FJORD_SOAK", "")
	s := suites["race"]
	all, err := s.folders(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range s.except {
		if !slices.ContainsFunc(all, func(folder string) bool { return matches([]string{pattern}, folder) }) {
			t.Errorf("no package with tests matches %s", pattern)
		}
	}
	sel, err := s.selected(root, whole, true)
	if err != nil || !slices.Contains(sel.packages, "./sfu") || slices.Contains(sel.packages, "./sfu/bwe") {
		t.Errorf("selected %v, %v", sel.packages, err)
	}
	t.Setenv("FJORD_SOAK", "1")
	sel, err = s.selected(root, whole, true)
	if err != nil || !slices.Contains(sel.packages, "./sfu/bwe") || slices.Contains(sel.packages, "./cluster/internal/replica") {
		t.Errorf("the long form selects %v, %v", sel.packages, err)
	}
}
