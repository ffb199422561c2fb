package roomrecord

import (
	"bytes"
	"encoding/json"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
)

// Metadata is a JSON value of a backend or a client. Its text crosses between nodes to the digit.
type Metadata struct {
	Text json.RawMessage
	// Value is what this node was given, or has read from its disk. Programs that use a local room get
	// it back, instead of the text.
	Value any
}

// MetadataOf is also not zero for nil.
func MetadataOf(value any) Metadata {
	text, err := json.Marshal(value)
	if err != nil { // only a Go program can pass such a value, and it is not stored
		text = []byte("null")
	}
	return Metadata{text, value}
}

// IsZero reports whether there is not even null.
func (m Metadata) IsZero() bool { return m.Text == nil }

// MarshalJSON returns the text.
func (m Metadata) MarshalJSON() ([]byte, error) { return m.Text.MarshalJSON() }

// UnmarshalJSON sets the text.
func (m *Metadata) UnmarshalJSON(text []byte) error {
	*m = Metadata{Text: bytes.Clone(text)}
	return nil
}

func (m Metadata) equal(o Metadata) bool { return bytes.Equal(m.Text, o.Text) }

// shown is the value in events and snapshots.
func (m Metadata) shown() any {
	if m.Value != nil || m.IsZero() || string(m.Text) == "null" {
		return m.Value
	}
	return m.Text
}

func (m *Metadata) decode() {
	if !m.IsZero() {
		_ = jsonvalue.Decode(m.Text, &m.Value) // it was read as JSON
	}
}
