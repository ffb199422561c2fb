package httpapi

import (
	"net/http"
	"strings"

	"github.com/fjord-media/fjord/http/internal/livekit/agents"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

type (
	// LiveKitAgents gives jobs to LiveKit's agent workers.
	LiveKitAgents = agents.Service
	// LiveKitCluster is the argument of LiveKitAgents.Start.
	LiveKitCluster = agents.Cluster
)

// OpenLiveKitAgents makes a service that ends with the group.
func OpenLiveKitAgents(keys LiveKitKeys, group *run.Group, o sharedrecord.Options) (*LiveKitAgents, error) {
	return agents.Open(keys, group, o)
}

// liveKitWorkers is nil for a request of another handler.
func (a *api) liveKitWorkers(r *http.Request) http.HandlerFunc {
	if strings.Trim(r.URL.Path, "/") != "agent" || !a.servesLiveKit(r) || a.LiveKit.Agents == nil {
		return nil
	}
	return a.LiveKit.Agents.Handler(a.Sockets, a.Audit)
}
