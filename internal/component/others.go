package component

import (
	"cmp"
	"encoding/json"

	"github.com/fjord-media/fjord/sfu"
)

// HasPeers reports whether a WebRTC peer is in the room. The channel of Tracks is closed when that changes.
func (s *Seat) HasPeers() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, other := range s.others {
		if other.Type == sfu.TypeWebRTC {
			return true
		}
	}
	return false
}

// Name is the display name of an endpoint: the name from its token or its metadata, or else its identity.
// It is "" if the endpoint has none of these, and may be any text.
func (s *Seat) Name(origin string) string {
	s.mu.Lock()
	other := s.others[origin]
	s.mu.Unlock()
	var given struct{ Name, DisplayName string }
	text, _ := json.Marshal(other.Metadata)
	_ = json.Unmarshal(text, &given) // metadata has any shape
	verified, _ := other.Identity.Attributes.Map()["name"].(string)
	return cmp.Or(verified, given.Name, given.DisplayName, other.Identity.Subject)
}
