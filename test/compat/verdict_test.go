package compat_test

import (
	"fmt"
	"slices"
	"testing"
)

// conclusion is one thing that a backend believes at some point of a scenario.
type conclusion struct {
	subject   string // unique in its scenario
	got, want string
	required  bool // it must be right even if the older version is wrong
}

func (c conclusion) wrong() bool { return c.got != c.want }

// judge describes a conclusion of the newer version, and reports whether it is acceptable. Releases
// have faults, so the two versions need not agree.
func judge(c conclusion, earlier []conclusion, older, newer string) (text string, ok bool) {
	before := conclusion{got: "not run"}
	if i := slices.IndexFunc(earlier, func(e conclusion) bool { return e.subject == c.subject }); i >= 0 {
		before = earlier[i]
	}
	verdict, ok := "right", true
	switch {
	case c.wrong() && !before.wrong():
		verdict, ok = "REGRESSION", false
	case c.wrong() && c.required:
		verdict, ok = "WRONG", false
	case c.wrong():
		verdict = "tolerated"
	}
	return fmt.Sprintf("%s: %s: want %s; %s: %s; %s: %s", verdict, c.subject, c.want, older, before.got, newer, c.got), ok
}

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name         string
		older, newer string // "1" is right; an empty older version has not run
		required, ok bool
	}{
		{"both right", "1", "1", true, true},
		{"corrected", "2", "1", true, true},
		{"regression", "1", "2", false, false},
		{"both wrong", "2", "3", false, true},
		{"both wrong, and required", "2", "2", true, false},
		{"no release", "", "2", false, true},
		{"no release, and required", "", "2", true, false},
	} {
		earlier := []conclusion{{subject: "peers", got: "1", want: "1"}}
		if c.older != "" {
			earlier = append(earlier, conclusion{subject: "rooms", got: c.older, want: "1"})
		}
		if text, ok := judge(conclusion{"rooms", c.newer, "1", c.required}, earlier, "old", "new"); ok != c.ok {
			t.Errorf("%s: acceptable is %t: %s", c.name, ok, text)
		}
	}
}
