// Package alwaysheard reads the attribute by which a backend reserves audio slots for a peer's tracks.
// As an attribute, the mark is replicated, stored and signed with the peer's identity.
package alwaysheard

import (
	"encoding/json"
	"slices"
	"strings"
)

// Attribute is the attribute's name.
const Attribute = "fjord.alwaysHeard"

// Valid reports whether a decoded JSON value is null, a boolean, or a list of track ids and sources.
func Valid(value any) bool {
	switch value := value.(type) {
	case nil, bool:
		return true
	case []any:
		return !slices.ContainsFunc(value, func(v any) bool { _, ok := v.(string); return !ok })
	}
	return false
}

// Marks reports whether a peer's attributes, as JSON, mark one of its tracks.
func Marks(attributes, trackID, source string) bool {
	if !strings.Contains(attributes, Attribute) {
		return false
	}
	var object map[string]any
	_ = json.Unmarshal([]byte(attributes), &object) // anything but an object marks nothing
	all, _ := object[Attribute].(bool)
	names, _ := object[Attribute].([]any)
	return all || slices.Contains(names, any(trackID)) || source != "" && slices.Contains(names, any(source))
}
