package server

import (
	"context"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// liveKit exists also without FJ_LIVEKIT_KEYS, because a project can be created at any time.
func (s *server) liveKit() *httpapi.LiveKit {
	// In other clusters, clients create the room of a stopped node again, and it would then exist twice.
	stores := s.state != nil && (s.spans() || !s.cfg.Dist.Enabled)
	return &httpapi.LiveKit{
		Keys: s.frontend.liveKitKeys, NoAutoCreate: s.cfg.LiveKit.NoAutoCreate, StoresRooms: stores, Agents: s.agents, Egress: s.frontend.egress,
		Ingress: s.frontend.encoders.ingress, RemoteUnmute: s.cfg.LiveKit.RemoteUnmute, Joining: &s.liveKitJoins,
		Sessions: &s.liveKitSessions, Nodes: &s.nodes,
	}
}

func liveKitRoomDefaults(c config.LiveKit) httpapi.LiveKitRoomDefaults {
	return httpapi.LiveKitRoomDefaults{MaxParticipants: c.MaxParticipants, EmptyTimeout: c.EmptyTimeout}
}

// finishLiveKitJoins precedes the stop of a spanning node, which would refuse them. LiveKit's SDKs retry no refusal,
// but a balancer tries another node if the port is closed.
func (s *server) finishLiveKitJoins(ctx context.Context) {
	s.listeners.RefuseConnections()
	for began := time.Now(); s.liveKitJoins.Load() > 0 && ctx.Err() == nil && time.Since(began) < admit.ResumeTime; {
		time.Sleep(10 * time.Millisecond)
	}
}

func (s *server) liveKitKeys() (keys []httpapi.LiveKitKey) {
	for _, key := range s.cfg.LiveKit.Keys {
		keys = append(keys, httpapi.LiveKitKey{Name: key.Name, Secret: string(key.Secret)})
	}
	return keys
}
