package overview

import (
	"cmp"
	"encoding/json"
	"strings"
)

// maxName is the length of the longest name that is reported, in characters.
const maxName = 60

// NameOf is the attribute "name" or the identity, which are verified, or else the name in the metadata.
func NameOf(identity string, attributes map[string]any, metadata any) (name string, verified bool) {
	given, _ := attributes["name"].(string)
	if name := cmp.Or(shorten(given), shorten(identity)); name != "" {
		return name, true
	}
	return NameIn(metadata), false
}

// NameIn is the string "name" in a peer's metadata, or "" if there is none.
func NameIn(metadata any) string {
	raw, ok := metadata.(json.RawMessage)
	if !ok {
		raw, _ = json.Marshal(metadata) // they came as JSON
	}
	var fields struct {
		Name string `json:"name"`
	}
	_ = json.Unmarshal(raw, &fields) // metadata of another shape have no name
	return shorten(fields.Name)
}

func shorten(text string) string {
	name := []rune(strings.TrimSpace(text))
	return string(name[:min(len(name), maxName)])
}
