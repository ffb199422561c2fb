// Package fields finds the unknown fields of a request, and the known ones that they resemble.
package fields

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	// maxFaults bounds the faults of one request.
	maxFaults = 8
	// maxName is how many bytes of an unknown name are compared and shown.
	maxName = 64
)

// Schema has the fields of an object. The content of a field with a nil Schema is not checked.
type Schema map[string]Schema

// Of is a Schema whose fields have no checked content.
func Of(names ...string) Schema {
	s := make(Schema, len(names))
	for _, name := range names {
		s[name] = nil
	}
	return s
}

// Faults describes the fields of an object that the Schema lacks, except for the top-level names
// in ignore. It never shows a value, which may be a secret.
func (s Schema) Faults(object map[string]any, ignore ...string) []string {
	found := s.unknown(object, "", nil)
	found = slices.DeleteFunc(found, func(u unknown) bool { return u.parent == "" && slices.Contains(ignore, u.name) })
	slices.SortFunc(found, func(a, b unknown) int { return strings.Compare(a.parent+a.name, b.parent+b.name) })
	var faults []string
	for _, u := range found[:min(len(found), maxFaults)] {
		faults = append(faults, fmt.Sprintf("unknown field '%s%s'; %s", u.parent, u.name, s.advice(u)))
	}
	if more := len(found) - maxFaults; more > 0 {
		faults = append(faults, fmt.Sprintf("%d more fields are unknown", more))
	}
	return faults
}

// DropUnknownNulls deletes the fields that are null and that the Schema lacks, at any depth. Such a field asks for
// nothing, and generated clients write one for each option that is not set.
func (s Schema) DropUnknownNulls(object map[string]any) {
	for name, value := range object {
		inner, known := s[name]
		nested, _ := value.(map[string]any)

		switch {
		case !known && value == nil:
			delete(object, name)
		case inner != nil:
			inner.DropUnknownNulls(nested)
		}
	}
}

// unknown is a field that its object's Schema lacks.
type unknown struct {
	parent   string // path of the object, such as "options."
	name     string
	siblings Schema
}

func (s Schema) unknown(object map[string]any, parent string, found []unknown) []unknown {
	for name, value := range object {
		inner, known := s[name]
		switch nested, _ := value.(map[string]any); {
		case !known:
			found = append(found, unknown{parent, printable(name), s})
		case inner != nil:
			found = inner.unknown(nested, parent+name+".", found)
		}
	}
	return found
}

// printable cuts a name and replaces what is not printable ASCII.
func printable(name string) string {
	if len(name) > maxName {
		name = name[:maxName] + "..."
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, name)
}

// advice names the closest known field, preferably in the same object, or else lists that object's.
func (s Schema) advice(u unknown) string {
	best, least := "", maxName
	for _, path := range slices.Concat(u.siblings.paths(u.parent, false), s.paths("", true)) {
		if d, near := difference(u.name, path[strings.LastIndexByte(path, '.')+1:]); near && d < least {
			best, least = path, d
		}
	}
	switch {
	case best != "":
		return "did you mean '" + best + "'?"
	case len(u.siblings) == 0:
		return "this request has no fields"
	}
	return "the known fields are " + strings.Join(u.siblings.paths("", false), ", ")
}

// paths lists the fields in order, with the nested ones if deep is set.
func (s Schema) paths(parent string, deep bool) (paths []string) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if paths = append(paths, parent+name); deep {
			paths = append(paths, s[name].paths(parent+name+".", true)...)
		}
	}
	return paths
}

// difference is the edit distance of two names, regardless of case and separators. They are near
// if it is small, or if one contains the other, as "webhookUrl" does "webhook".
func difference(given, known string) (distance int, near bool) {
	a, b := fold(given), fold(known)
	distance = editDistance(a, b)
	contained := min(len(a), len(b)) >= 4 && (strings.Contains(a, b) || strings.Contains(b, a))
	return distance, contained || Misspells(given, known)
}

func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("_- ", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

// editDistance counts insertions, deletions, substitutions and swaps of adjacent bytes.
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				d[i][j] = 1 + min(d[i-2][j-2], d[i-1][j], d[i][j-1])
			default:
				d[i][j] = 1 + min(d[i-1][j-1], d[i-1][j], d[i][j-1])
			}
		}
	}
	return d[len(a)][len(b)]
}
