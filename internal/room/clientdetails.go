package room

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// maxUserAgent is in bytes.
const maxUserAgent = 256

// ClientDetails is what only a client's signaling node knows for its report. It goes between nodes as JSON.
type ClientDetails struct {
	UserAgent string `json:",omitzero"`
	// Attributes are those of its token that are no part of its Identity.
	Attributes Attributes `json:",omitzero"`
}

// NewClientDetails bounds its arguments.
func NewClientDetails(userAgent string, attributes map[string]string) ClientDetails {
	userAgent = strings.Join(strings.FieldsFunc(userAgent, unicode.IsControl), " ")
	d := ClientDetails{UserAgent: strings.Clone(strings.ToValidUTF8(userAgent[:min(len(userAgent), maxUserAgent)], ""))}
	if kept := ReportedAttributes(attributes); len(kept) > 0 {
		text, _ := json.Marshal(kept) // only strings
		d.Attributes = Attributes(text)
	}
	return d
}

// ReportedAttributes keeps the shortest of attributes beyond MaxAttributes, among which are the ids that a ledger needs.
func ReportedAttributes(attributes map[string]string) map[string]string {
	shortestFirst := func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a)+len(attributes[a]), len(b)+len(attributes[b])), cmp.Compare(a, b))
	}
	kept, size := map[string]string{}, 0
	for _, name := range slices.SortedFunc(maps.Keys(attributes), shortestFirst) {
		member, _ := json.Marshal(map[string]string{name: attributes[name]}) // only strings
		size += len(member)
		if size > MaxAttributes {
			break
		}
		kept[name] = attributes[name]
	}
	return kept
}

// With adds the attributes of the client's Identity, which take precedence.
func (d ClientDetails) With(verified Attributes) json.RawMessage {
	if d.Attributes == "" {
		return json.RawMessage(verified)
	}

	all := map[string]json.RawMessage{}
	_ = json.Unmarshal([]byte(d.Attributes), &all) // NewClientDetails has encoded it
	_ = json.Unmarshal([]byte(verified), &all)     // it may be empty
	text, _ := json.Marshal(all)
	return text
}
