package httpapi

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/fjord-media/fjord/http/internal/livekit/agents"
	"github.com/fjord-media/fjord/internal/base/run"
)

type (
	// LiveKitAgents gives jobs to LiveKit's agent workers.
	LiveKitAgents = agents.Service
	// LiveKitCluster is the argument of LiveKitAgents.Start.
	LiveKitCluster = agents.Cluster
)

// NewLiveKitAgents makes a service that ends with the group.
func NewLiveKitAgents(keys LiveKitKeys, group *run.Group, log *slog.Logger) *LiveKitAgents {
	return agents.New(keys, group, log)
}

// liveKitWorkers is nil for a request of another handler.
func (a *api) liveKitWorkers(r *http.Request) http.HandlerFunc {
	if strings.Trim(r.URL.Path, "/") != "agent" || !a.servesLiveKit(r) || a.LiveKit.Agents == nil {
		return nil
	}
	return a.LiveKit.Agents.Handler(a.Sockets, a.Audit)
}
