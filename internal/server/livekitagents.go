package server

import (
	"context"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// openAgents comes before the cluster, whose nodes send their workers at once.
func (s *server) openAgents() (err error) {
	s.agents, err = httpapi.OpenLiveKitAgents(s.frontend.liveKitKeys, s.group, s.keys.RecordOptions(s.log.Slog("agents")))
	if err != nil {
		return err
	}

	s.bus.Subscribe(func(n cluster.Notification) {
		s.agents.Notify(n.Event)
		// A drain also ends rooms with this event, but their clients create them again elsewhere. Unless rooms span
		// nodes, only the room's own node can tell the two apart.
		_, isDeleted := n.Event.(room.RoomDeleted)
		endsJobs := isDeleted && (s.spans() || (n.Own && !s.rooms.Stopped()))
		if endsJobs {
			s.agents.RoomEnded(n.Event.Room(), n.Origin)
		}
	})
	return nil
}

func (s *server) startAgents() {
	s.agents.Start(httpapi.LiveKitCluster{Nodes: &s.nodes, Rooms: s.cluster.Anywhere(), Hosted: s.cluster.Hosted(), Owns: s.cluster.Owns})
}

func (s *server) awaitsAgent(ctx context.Context, id room.ID) bool { return s.agents.Expected(ctx, id) }
