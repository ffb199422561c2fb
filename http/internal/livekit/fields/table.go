// Package fields decodes the requests of LiveKit's server API, and refuses those of which Fjord would
// drop a part that changes the result. table.txt says what happens to each field.
package fields

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

//go:embed table.txt
var tableText string

// treatment is the second word of a line of table.txt.
type treatment string

const (
	refuses      treatment = "refuses"
	ignores      treatment = "ignores"
	approximates treatment = "approximates"
)

// entry is a field, or a value of an enum.
type entry struct {
	name      string
	number    protowire.Number // 0: lkpb declares it
	treatment treatment
	note      string
}

// table has the entries of each message and enum, by its name without the package.
var table = sync.OnceValue(func() map[string][]entry {
	all := map[string][]entry{}
	for line := range strings.Lines(tableText) {
		list, note, _ := strings.Cut(line, "#")
		words := strings.Fields(list)
		if len(words) < 2 {
			continue
		}

		for _, word := range words[2:] {
			name, digits, _ := strings.Cut(word, "=")
			number, _ := strconv.ParseInt(digits, 10, 32) // a declared field has none
			all[words[0]] = append(all[words[0]], entry{name, protowire.Number(number), treatment(words[1]), strings.TrimSpace(note)})
		}
	}
	return all
})

func entriesOf(d protoreflect.Descriptor) []entry {
	return table()[strings.TrimPrefix(string(d.FullName()), "fjord.livekit.")]
}

// isNamed takes both spellings of JSON.
func (e entry) isNamed(name string) bool {
	return e.name == name || strings.EqualFold(strings.ReplaceAll(e.name, "_", ""), name)
}
