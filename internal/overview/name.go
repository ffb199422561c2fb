package overview

import (
	"encoding/json"
	"strings"
)

// maxName is the length of the longest name that is reported, in characters.
const maxName = 60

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
	name := []rune(strings.TrimSpace(fields.Name))
	return string(name[:min(len(name), maxName)])
}
