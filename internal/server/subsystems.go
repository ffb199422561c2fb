package server

import (
	"context"
	"errors"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/server/delivery"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/server/drain"
	"github.com/fjord-media/fjord/internal/server/keyring"
	"github.com/fjord-media/fjord/internal/server/recordings"
	"github.com/fjord-media/fjord/internal/server/revocation"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// openKeyring completes the configuration with the signing key, before anything uses that.
func (s *server) openKeyring(ctx context.Context) (err error) {
	s.keys, err = keyring.Open(ctx, keyring.Options{
		Config: s.cfg, Logger: s.main, Store: s.state, NoStore: statestore.Refusal(s.stateless), Nodes: &s.nodes, CatchUp: &s.catchUp, Cluster: s.nodes.cluster.Load,
	})
	if err == nil {
		s.cfg.SecretKeyBase = s.keys.SecretKeyBase
	}
	return err
}

func (s *server) openDelivery(ctx context.Context) (*delivery.Service, error) {
	return delivery.Open(ctx, delivery.Options{
		Config: s.cfg, Spans: s.spans(), Began: s.began, Logger: s.log, Store: s.state, Nodes: &s.nodes, Margin: s.nodes.margin,
		Bus: s.bus, Group: s.group, WebhookSecrets: s.webhookSecrets(), LiveKitKeys: s.liveKitKeys(),
		Rooms: func() *roomactor.Local { return s.rooms }, Cluster: s.nodes.cluster.Load,
		Projects: func() *projects.Registry { return s.projects },
	})
}

func (s *server) newRecordings(ctx context.Context) *recordings.Service {
	return recordings.New(ctx, recordings.Options{
		Config: s.cfg, Spans: s.spans(), Logger: s.log, Disk: s.disk, Nodes: &s.nodes, Group: s.group, OldKeys: s.keys.OldUploadKeys(),
		Cluster: s.nodes.cluster.Load, Draining: func() bool { return s.rooms.Draining() }, Publish: s.delivery.Publish,
		State: s.state, FlushEvents: s.delivery.FlushEvents,
		Progress: func(p component.Progress) { s.frontend.egress.Report(p) },
		Standings: func(ctx context.Context, egress, output string, ask bool) component.Standing {
			return s.frontend.egress.Standing(ctx, egress, output, ask)
		},
		FlushProgress: func(ctx context.Context) { s.frontend.flushEgress(ctx) },
		IsProject: func(id project.ID) bool {
			_, exists := s.projects.Get(id)
			return exists || s.projects.Deleted(id)
		},
	})
}

// openRevocations comes before the sockets, which admit clients.
func (s *server) openRevocations() (err error) {
	s.admission = &httpapi.Admission{
		Policy: httpapi.JoinPolicy{Audience: s.cfg.JoinAudience},

		Projects: s.projects, Keys: s.joinKeys(), OtherTokens: s.revokesTokens(), ServerIDs: s.cfg.FeatureRequestRouting && s.cfg.Dist.Enabled, NoPeers: !s.cfg.WebRTC.Used,
		Rooms: func() room.Service { return s.cluster.Anywhere() },

		Limits:              room.ProjectLimits{Rooms: s.roomQuota.Reserve, Peers: s.peerQuota.Reserve},
		LiveKitRoomDefaults: liveKitRoomDefaults(s.cfg.LiveKit),
	}
	s.revocations, err = revocation.Open(revocation.Options{
		Admission: s.admission, Logger: s.main, Store: s.state,
		Nodes: &s.nodes, Margin: s.nodes.margin, CatchUp: &s.catchUp, Group: s.group,
	})
	return err
}

func (s *server) newDrain(ctx context.Context) *drain.Service {
	return drain.New(ctx, drain.Options{
		Config: s.cfg, Spans: s.spans(), Logger: s.main, Store: s.state, Nodes: &s.nodes, Rooms: s.rooms, Participants: &s.frontend.participants,
		Recordings: s.recordings, Holders: []drain.Holder{s.keys, s.delivery}, EventsBehind: s.delivery.Behind, Cluster: s.nodes.cluster.Load,
		TimeAfterDrain: timeAfterDrain(s.cfg),
	})
}

// openFrontend comes before the rooms: their events need somewhere to go.
func (s *server) openFrontend(ctx context.Context) (*frontend, error) {
	f := &frontend{
		cfg: s.cfg, log: s.log, main: s.main, group: s.group, disk: s.disk, listeners: s.listeners, domain: s.domain, mediaAddresses: s.mediaAddresses,
		keys: s.keys, tokens: s.keys.Signer(), admission: s.admission, revocations: s.revocations, delivery: s.delivery, recordings: s.recordings,
		awaitsAgent: s.awaitsAgent, projects: s.projects, audit: s.audit, usage: s.usage,
		cluster: s.nodes.cluster.Load, draining: func() bool { return s.rooms.Draining() }, pages: origins(s.cfg).Told(s.log.Slog("http")),
		counts: newComponentMetrics(), meter: httpapi.NewMeter(), traffic: httpapi.NewTraffic(), reports: httpapi.NewReporter(nil),
		liveKitKeys: httpapi.LiveKitKeys{Configured: s.liveKitKeys(), Projects: s.projects},
	}
	var restartedAt int64 // see httpapi.SocketOptions
	if s.keys.Generated {
		restartedAt = s.began.UnixMilli()
	}
	f.sockets = httpapi.NewSockets(ctx, httpapi.SocketOptions{
		Join: f.join, Admitter: f.admission, Tokens: f.tokens, Token: string(s.cfg.ServerAPIToken), Old: s.oldAPIToken(),
		Origins: f.pages, Logger: s.log.Slog("http"), Traffic: f.traffic,
		Projects: s.projects, Audit: s.audit, RestartedAt: restartedAt, AnnouncesHosts: s.domain.nodeAddress != nil,
	})
	if err := f.open(ctx); err != nil {
		return nil, errors.Join(err, f.sockets.Close(ctx))
	}
	if f.sockets.AnnouncesHosts {
		f.group.GoRestarting("hosts", f.announceHosts)
	}
	return f, nil
}

func (s *server) newReporter() *diagnostics.Reporter {
	f := s.frontend
	return diagnostics.New(diagnostics.Inputs{
		Logger: s.log.Slog("sfu"), Config: s.cfg, Version: s.version, Started: s.began, Instance: s.instance, Ready: s.ready, OldToken: &s.oldToken,
		Cluster: func() *cluster.Cluster { return s.cluster }, Node: s.node, Rooms: s.rooms,
		Media: f.media, Monitor: f.monitor, TLSName: f.tlsName, Uploads: f.recordings.Uploads, Webhooks: f.delivery.Hooks, FFmpeg: f.encoders.probe,
		Certificate: s.domain.certificate, Addresses: s.mediaAddresses, State: s.state, Stateless: s.stateless, Disk: s.disk,
		CookieSigns: s.keys.CookieSigns, UnreadableRecords: s.keys.UnreadableRecords, HasInboundTrunks: f.telephony.HasInboundTrunks,
		RegistrationProblems: f.telephony.Problems, NodeAddress: s.domain.nodeAddress, Measured: f.delivery.Calls.Measured,
		EmptyQueries: func() []string { return emptyQueries(s.strategies) },
		HasProjects:  s.projects.AnyLeft,
	})
}

// collectors are the metrics of all parts.
func (s *server) collectors() []prometheus.Collector {
	list := slices.Concat(s.frontend.collectors(), s.delivery.Collectors(), s.recordings.Collectors(), stateMetrics(s.state), s.domain.certificate.Collectors())
	return append(list, s.agents, spanningMetrics{s.cluster}, projectMetrics{s}, s.reporter.ProblemMetric(s.group), diagnostics.PanicMetric())
}
