package server

import (
	"context"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// openAgents comes before the cluster, whose nodes send their workers at once.
func (s *server) openAgents() {
	s.agents = httpapi.NewLiveKitAgents(s.frontend.liveKitKeys, s.group, s.log.Slog("agents"))
	s.bus.Subscribe(func(n cluster.Notification) { s.agents.Notify(n.Event) })
}

func (s *server) startAgents() {
	s.agents.Start(httpapi.LiveKitCluster{Nodes: &s.nodes, Rooms: s.cluster.Anywhere(), Hosted: s.cluster.Hosted(), Owns: s.cluster.Owns})
}

func (s *server) awaitsAgent(ctx context.Context, id room.ID) bool { return s.agents.Expected(ctx, id) }
