package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Result says what became of one thing that a version offered.
type Result struct {
	Name   string // FJ_PORT, GET /room
	Broken string // a sentence that names it; empty: it works
}

// Read returns the lines of one list.
func Read(folder, name string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(folder, name))
	if err != nil {
		return nil, err
	}

	var lines []string
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines, nil
}

// without are the lines that are not in known, in their order.
func without(lines, known []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(known, line) })
}

// compare holds facts, such as "PeerMessage.media_event = 3 message", against
// those of today. what says what they are about: "the field %s".
func compare(what func(name string) string, listed, today []string) []Result {
	now := map[string]string{}
	for _, line := range today {
		name, fact, _ := strings.Cut(line, " = ")
		now[name] = fact
	}
	var results []Result
	for _, line := range listed {
		name, fact, _ := strings.Cut(line, " = ")
		r := Result{Name: name}
		if is, there := now[name]; !there {
			r.Broken = what(name) + " is gone"
		} else if is != fact {
			r.Broken = what(name) + " was " + fact + " and is " + is
		}
		results = append(results, r)
	}
	return results
}
