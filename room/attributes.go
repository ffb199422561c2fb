package room

import (
	"maps"

	"github.com/fjord-media/fjord/internal/roomattr"
	"github.com/fjord-media/fjord/sfu"
)

func (r *roomActor) applySetAttributes(a SetAttributes) error {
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
