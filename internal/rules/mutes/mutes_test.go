package mutes

import (
	"strings"
	"testing"
)

// The entries are written out, because stored rooms have them.
func TestSourcesOfAList(t *testing.T) {
	for entry, want := range map[string][2]string{
		"\x00audio":            {"microphone", "microphone"},
		"\x00audio microphone": {"microphone", "microphone"},
		"\x00audio ?":          {"microphone", ""},
		"\x00video camera":     {"camera", "camera"},
		"\x00video ?":          {"camera", ""},
		"\x00video screen":     {"screen", "screen"},
		"\x00audio screen":     {"screen", ""},
		"\x00video screen?":    {"screen", ""},
		"\x00host":             {},
		"audio microphone":     {},
	} {
		list := []string{"a track's id", entry}
		if got := [2]string{strings.Join(Affected(list), " "), strings.Join(Named(list), " ")}; got != want {
			t.Errorf("%q: %q, want %q", entry, got, want)
		}
	}
}

func TestEntriesBelongToTheirSource(t *testing.T) {
	for _, source := range Sources() {
		if got := strings.Join(Affected(Entries(source)), " "); got != source {
			t.Errorf("the entries of %s mute %q", source, got)
		}
	}
}
