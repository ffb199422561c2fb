package transcript_test

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// measured paths have values that depend on timing, packet loss or CPU load, and may be zero or not.
	measured = regexp.MustCompile(`\.(Sent|Variants\[\]|Indexes|ControlIndexes)\.|` +
		`\.(EverLimited|Stopped|Renumbered|Epochs\[\]|Sources\[\]\.(Epoch|Highest|Repair|Skipped))$`)
	// sporadic paths are omitted while they are zero, which depends on timing.
	sporadic = regexp.MustCompile(`\.Sent\.Unconfirmed$`)
	ssrcKey  = regexp.MustCompile(`^\d+$`)
)

// shape lists the key paths of a JSON value with their types. It also tells zero values from others,
// because a field that is no longer filled in keeps its path and type.
func shape(value any) []string {
	paths := map[string]bool{}
	addShape(paths, "", value)
	return slices.Sorted(maps.Keys(paths))
}

func addShape(paths map[string]bool, path string, value any) {
	if sporadic.MatchString(path) {
		return
	}
	name, zero := "null", false
	switch v := value.(type) {
	case object:
		name = "object"
		for key, field := range v {
			addShape(paths, path+"."+ssrcKey.ReplaceAllString(key, "*"), field)
		}
	case []any:
		name = "array"
		for _, item := range v {
			addShape(paths, path+"[]", item)
		}
	case string:
		name, zero = "string", v == ""
	case json.Number:
		name, zero = "number", v == "0"
	case bool:
		name, zero = "boolean", !v
	}
	if zero && !measured.MatchString(path) {
		name += " (zero)"
	}
	paths[path+" "+name] = true
}

// sample returns a file in testdata. With -update, it writes current there first.
func sample(t *testing.T, name string, current object) object {
	t.Helper()
	text, err := json.MarshalIndent(current, "", "\t")
	check(t, err)
	return decode[object](t, golden(t, name, append(text, '\n')))
}

func compareShapes(t *testing.T, what string, want, got object) {
	t.Helper()
	wanted, present := shape(want), shape(got)
	var lines []string
	for _, path := range wanted {
		if !slices.Contains(present, path) {
			lines = append(lines, "- "+path)
		}
	}
	for _, path := range present {
		if !slices.Contains(wanted, path) {
			lines = append(lines, "+ "+path)
		}
	}
	if lines != nil {
		t.Errorf("%s differs from its sample:\n%s", what, strings.Join(lines, "\n"))
	}
}
