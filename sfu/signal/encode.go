package signal

import (
	"fmt"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
)

type outgoing struct {
	Type string `json:"type"`
	Data any    `json:"data,omitempty"`
}

// Encode writes a media event. It fails only for metadata that JSON cannot
// express.
func Encode(m Message) ([]byte, error) {
	name, wrapped := m.name()
	out := outgoing{Type: name, Data: m}
	if wrapped {
		out = outgoing{Type: custom, Data: out}
	}
	text, err := jsonvalue.Encode(out)
	if err != nil {
		return nil, fmt.Errorf("media event %s: %w", name, err)
	}
	return text, nil
}
