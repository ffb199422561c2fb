package room

import (
	"maps"

	"github.com/fjord-media/fjord/internal/roomattr"
	"github.com/fjord-media/fjord/sfu"
)

// SetAttributes is the Action that changes some of Room.Attributes. For each name, the last writer
// wins. ErrTooLarge.
type SetAttributes struct {
	Changes map[string]string // an empty value deletes the attribute
}

// Check returns the error of the action for a room with these attributes. Concurrent writers may
// have exceeded the limit together, so it accepts what makes them no larger.
func (a SetAttributes) Check(attributes map[string]string) error {
	return atMost("the attributes of a room", roomattr.Size(roomattr.Apply(attributes, a.Changes)), max(roomattr.MaxBytes, roomattr.Size(attributes)))
}

func (a SetAttributes) apply(r *roomActor) error {
	if err := a.Check(r.state.attributes); err != nil && !r.entry.isPart {
		return err
	}
	r.changeAttributes(a.Changes)
	return nil
}

func (r *roomActor) changeAttributes(changes map[string]string) {
	changed := roomattr.Apply(r.state.attributes, changes)
	if maps.Equal(changed, r.state.attributes) {
		return
	}
	r.state.attributes, r.unsaved.attributes = changed, true
	r.publish()
	for _, m := range r.state.members {
		m.changeRules(func(rules *sfu.Rules) { rules.RoomAttributes = changed })
	}
}

func (s *state) auxiliary(p Peer) bool { return roomattr.IsAuxiliary(s.attributes, p.Identity) }

func (s *state) peerlessTimeout() *int {
	return roomattr.PeerlessTimeout(s.attributes, s.config.PeerlessPurgeTimeout)
}
