package server

import (
	"context"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/services/usage"
)

// openProjects comes before everything that authenticates a backend.
func (s *server) openProjects() (err error) {
	s.audit = httpapi.NewAuditLog(s.log.Audit())
	s.projects, err = projects.Open(s.keys.RecordOptions(s.log.Slog("http")), s.nodes.explored)
	return err
}

// openUsage comes before the rooms, which it uses only when it runs.
func (s *server) openUsage() (err error) {
	s.roomQuota = s.projects.RoomQuota(projects.CountRooms(s.hostedRooms))
	s.peerQuota = s.projects.PeerQuota(func(p project.ID, further ...string) int { return s.rooms.ConnectedPeers(p, further...) })
	s.usage, err = usage.Open(s.keys.RecordOptions(s.log.Slog("http")), func() []room.Presence { return s.rooms.Presences() })
	return err
}

// hostedRooms also works for another node that asks while this one starts.
func (s *server) hostedRooms() room.Operations {
	if c := s.nodes.cluster.Load(); c != nil {
		return c.Hosted()
	}
	return s.rooms
}

func (s *server) startProjects() {
	s.group.GoRestarting("usage", s.usage.Run)
	s.group.GoRestarting("projects", s.projects.Run)
	s.group.GoRestarting("first copy of the keys", s.projects.AwaitFirstCopy)
	s.group.GoRestarting("media of revoked keys", s.endRevokedMedia)
	s.group.GoRestarting("rooms of deleted projects", func(ctx context.Context) error { return s.projects.EndRooms(ctx, s.cluster.Hosted()) })
}

func (s *server) endRevokedMedia(ctx context.Context) error {
	changes := s.projects.Changes()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-changes:
			s.rooms.EndRevoked()
		}
	}
}
