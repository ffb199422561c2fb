package server

import (
	"context"

	"github.com/fjord-media/fjord/internal/server/delivery"
	"github.com/fjord-media/fjord/room"
)

func (s *server) openDelivery(ctx context.Context) (*delivery.Service, error) {
	return delivery.Open(ctx, delivery.Options{
		Config: s.cfg, Spans: s.spans(), Began: s.began, Logger: s.log, Store: s.state, Nodes: &s.nodes, Margin: s.nodes.margin,
		Bus: s.bus, Group: s.group, WebhookSecrets: s.webhookSecrets(), LiveKitKeys: s.liveKitKeys(),
		Rooms: func() *room.Local { return s.rooms }, Cluster: s.nodes.cluster.Load,
	})
}
