package sfu

import (
	"encoding/json"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// handKey is the member of a peer's metadata by which it raises its hand.
const handKey = "hand"

// lowerHand edits the metadata on the server, so that it works with any client.
func (s *session) lowerHand() {
	var fields map[string]json.RawMessage
	if json.Unmarshal(forward.RawJSON(s.member.metadata()), &fields) != nil || fields[handKey] == nil {
		return
	}
	delete(fields, handKey)
	s.member.updateMetadata(s.peer.room.engine.media.Metadata(forward.RawJSON(fields)), byServer)
	s.client.Room(dialect.HandLowered{})
}
