package signal

import (
	"encoding/json"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
)

// Identity is what the backend says about a peer. Its client cannot change it.
type Identity struct {
	// Subject is the user's ID in the application. No two peers of a room have the same one.
	Subject    string     `json:"identity,omitempty"`
	Attributes Attributes `json:"attributes,omitempty"`
	// Agent marks a program that exchanges PCM over a websocket. It never changes. Clients also get it for LiveKit's agents.
	Agent bool `json:"agent,omitempty"`
	// Hidden marks a viewer of whom the other endpoints are not notified. It can only be cleared.
	Hidden bool `json:"hidden,omitempty"`
}

// Attributes is the text of a JSON object, or empty. As text, it keeps events comparable.
type Attributes string

// MarshalJSON implements json.Marshaler.
func (a Attributes) MarshalJSON() ([]byte, error) {
	if a == "" {
		return []byte("{}"), nil
	}
	return []byte(a), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (a *Attributes) UnmarshalJSON(text []byte) error {
	var object map[string]json.RawMessage
	err := json.Unmarshal(text, &object)
	if *a = ""; len(object) > 0 {
		*a = Attributes(text)
	}
	return err
}

// Map decodes the object, with numbers as json.Number. It is never nil.
func (a Attributes) Map() map[string]any {
	object := map[string]any{}
	if a == "" { // as for most peers
		return object
	}

	_ = jsonvalue.Decode([]byte(a), &object) // other text has no attributes
	return object
}
