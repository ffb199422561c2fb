package server

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// startCluster joins the cluster, or makes a node of its own.
func (s *server) startCluster(ctx context.Context) (*cluster.Cluster, error) {
	spec := s.rooms.SupervisorSpec()
	d := s.cfg.Dist
	opts := cluster.Options{
		Node: s.node, System: s.system, Local: s.rooms, Rooms: &spec, Bus: s.bus, Orphan: s.delivery.SendLostRoom, Signer: s.frontend, Questions: s.questions(),
		Metrics: s.frontend.report, Listening: s.frontend.sockets.Reported, Address: s.cfg.Host, Version: s.version, Keys: s.keys.Marks(),
		UsageLimit: d.RPCTimeout, Grace: d.GracePeriod, NoConnectAll: d.NoConnectAll, CordonFile: filepath.Join(s.cfg.ResourcesBasePath, cordonFile),
		PlainRule: s.cfg.RoomPlacement == config.PlacementPlain,
		Limits:    cluster.Limits{Rooms: s.cfg.MaxRooms, ForwardedTracks: s.cfg.MaxForwardedTracks},
		Logger:    s.log.Slog("cluster"), Unreachable: func() bool { return s.domain.ready() != nil },
	}
	opts.Region = s.cfg.Region
	opts.Store, opts.NoStore = s.state, statestore.Refusal(s.stateless)
	opts.Ephemeral = isEphemeral(s.cfg, s.state)
	opts.Remembered, opts.Dismissed = s.nodes.roster.Load().Names, s.nodes.roster.Load().Forget
	opts.OrphanWithoutWebhook = func(e room.Event) { s.delivery.SendLostRoom("", e) }
	opts.Missed = s.frontend.sockets.ReportGap
	opts.Webhooks = s.webhookDefaults()
	if s.frontend.media != nil {
		opts.MediaLoad = s.frontend.monitor.Load
		opts.Dialects, opts.OwnCalls = append(s.frontend.media.Dialects(), endpoint.Dialect), s.frontend.participants.Each
	}
	opts.ReserveRoom = s.roomQuota.Reserve
	opts.Revoke, opts.Decide, opts.Revocable = s.revocations.RevokeRoom, s.revocations.KeepDecision, s.admission.Revocable
	switch {
	case s.cfg.FeatureRequestRouting:
		opts.Routing = cluster.RouteByID
	case s.cfg.RoomRouting == config.RoutingTransparent:
		opts.Routing = cluster.RouteTransparent
	case s.cfg.RoomRouting == config.RoutingSpanning && s.node != nil:
		opts.Routing, opts.Spanning = cluster.RouteTransparent, s.spanning(ctx)
	}
	opts.Strategies, opts.Topology = s.strategies, s.topology
	return cluster.Start(ctx, opts)
}

// waitForNodes is the wait of STATIC at start. Who does not come in time is no
// reason not to start.
func (s *server) waitForNodes(ctx context.Context, self string) {
	d := s.cfg.Dist
	if s.node == nil || d.SyncTimeout <= 0 {
		return
	}
	others := slices.DeleteFunc(slices.Clone(d.Nodes), func(name string) bool { return name == self })
	ctx, cancel := context.WithTimeout(ctx, d.SyncTimeout)
	defer cancel()
	if err := s.node.WaitFor(ctx, others...); err != nil {
		s.main.Warn("Not all nodes of FJ_DIST_NODES are there: "+err.Error(), "waited", d.SyncTimeout)
	}
}
