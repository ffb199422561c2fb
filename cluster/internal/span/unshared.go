package span

import (
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

// UnsharedRooms lists the persistent rooms, unless a node that stays has them in its state file.
func (s *Service) UnsharedRooms() []room.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	keepers := s.opts.Members.Select(func(n *membership.Node) bool {
		m, heard := s.members.heard[runOf(*n)]
		return heard && n.Connected && n.Info.Stores && !m.Starting && !m.Draining && !m.Stopping && !m.Unwritable
	})
	if len(keepers) > 0 && !s.replica.OnlyCopy() {
		return nil
	}
	return s.replica.Select(func(id room.ID, _ replica.Node) bool { return s.replica.Persistent(id) })
}
