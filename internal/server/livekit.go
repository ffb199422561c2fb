package server

import httpapi "github.com/fjord-media/fjord/http"

// liveKit is nil without FJ_LIVEKIT_KEYS.
func (s *server) liveKit() *httpapi.LiveKit {
	if len(s.cfg.LiveKit.Keys) == 0 {
		return nil
	}
	// In other clusters, clients create the room of a stopped node again, and it would then exist twice.
	stores := s.state != nil && (s.spans() || !s.cfg.Dist.Enabled)
	return &httpapi.LiveKit{
		Keys: s.liveKitKeys(), NoAutoCreate: s.cfg.LiveKit.NoAutoCreate, StoresRooms: stores, Agents: s.agents, Egress: s.frontend.egress,
		Ingress: s.frontend.encoders.ingress,
	}
}

func (s *server) liveKitKeys() (keys []httpapi.LiveKitKey) {
	for _, key := range s.cfg.LiveKit.Keys {
		keys = append(keys, httpapi.LiveKitKey{Name: key.Name, Secret: string(key.Secret)})
	}
	return keys
}
