//go:build e2e

package browser

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// lkAbsent stands for a fact that was not observed.
const lkAbsent = "-"

// lkRecord has the facts after each step of a script.
type lkRecord []lkFacts

// changes lists the keys whose values differ.
func (f lkFacts) changes(other lkFacts) (keys []string) {
	all := maps.Clone(other)
	maps.Copy(all, f)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool { return f[key] == other[key] })
}

// format writes each step, and below it the facts that it has changed.
func (r lkRecord) format(steps []lkStep) string {
	var text strings.Builder
	before := lkFacts{}
	for i, facts := range r {
		fmt.Fprintln(&text, steps[i].text)
		for _, key := range facts.changes(before) {
			fmt.Fprintf(&text, "\t%s = %s\n", key, cmp.Or(facts[key], lkAbsent))
		}
		before = facts
	}
	return text.String()
}

func parseLkRecord(text string) (r lkRecord) {
	facts := lkFacts{}
	for line := range strings.Lines(text) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), " = "); {
		case line[0] != '\t':
			facts = maps.Clone(facts)
			r = append(r, facts)
		case value == lkAbsent:
			delete(facts, key)
		default:
			facts[key] = value
		}
	}
	return r
}

// lkDifference is a line of differences.txt: patterns of a key, of livekit-server's value and of Fjord's.
type lkDifference [3]*regexp.Regexp

func readLkDifferences(t *testing.T) (list []lkDifference) {
	text, err := os.ReadFile("testdata/livekit/differences.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		var d lkDifference
		fields := strings.Split(line, " | ")
		if len(fields) != len(d) {
			t.Fatalf("differences.txt: %q does not have three patterns", line)
		}
		for i, field := range fields {
			d[i] = regexp.MustCompile("^(" + field + ")$")
		}
		list = append(list, d)
	}
	return list
}

// unlisted describes the differences of Fjord's facts from the reference's that the list does not have.
func (f lkFacts) unlisted(reference lkFacts, listed []lkDifference) (lines []string) {
	for _, key := range f.changes(reference) {
		theirs, ours := cmp.Or(reference[key], lkAbsent), cmp.Or(f[key], lkAbsent)
		if !slices.ContainsFunc(listed, func(d lkDifference) bool {
			return d[0].MatchString(key) && d[1].MatchString(theirs) && d[2].MatchString(ours)
		}) {
			lines = append(lines, fmt.Sprintf("%s | %s | %s", key, theirs, ours))
		}
	}
	return lines
}
