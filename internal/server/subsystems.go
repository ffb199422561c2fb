package server

import (
	"context"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/server/delivery"
	"github.com/fjord-media/fjord/internal/server/drain"
	"github.com/fjord-media/fjord/internal/server/keyring"
	"github.com/fjord-media/fjord/internal/server/recordings"
	"github.com/fjord-media/fjord/internal/server/revocation"
	"github.com/fjord-media/fjord/room"
)

// openKeyring completes the configuration with the signing key, before anything uses that.
func (s *server) openKeyring(ctx context.Context) (err error) {
	s.keys, err = keyring.Open(ctx, keyring.Options{
		Config: s.cfg, Logger: s.main, Store: s.state, Nodes: &s.nodes, CatchUp: &s.catchUp, Cluster: s.nodes.cluster.Load,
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
		Rooms: func() *room.Local { return s.rooms }, Cluster: s.nodes.cluster.Load,
	})
}

func (s *server) newRecordings(ctx context.Context) *recordings.Service {
	return recordings.New(ctx, recordings.Options{
		Config: s.cfg, Spans: s.spans(), Logger: s.log, Disk: s.disk, Nodes: &s.nodes, Group: s.group, OldKeys: s.keys.OldUploadKeys(),
		Cluster: s.nodes.cluster.Load, Draining: func() bool { return s.rooms.Draining() }, Publish: s.delivery.Publish,
		Progress:      func(p component.Progress) { s.frontend.reportProgress(p) },
		FlushProgress: func(ctx context.Context) { s.frontend.flushEgress(ctx) },
	})
}

// openRevocations comes before the sockets, which admit clients.
func (s *server) openRevocations() (err error) {
	s.admission = &httpapi.Admission{
		Policy: httpapi.JoinPolicy{Audience: s.cfg.JoinAudience, Strict: s.cfg.JoinStrict, Warnings: logx.NewRepeats(s.log.Slog("http"))},

		Keys: s.joinKeys(), OtherTokens: s.revokesTokens(), ServerIDs: s.cfg.FeatureRequestRouting && s.cfg.Dist.Enabled, NoPeers: !s.cfg.WebRTC.Used,
		Rooms: func() httpapi.AdmissionRooms { return s.cluster.Anywhere() },
	}
	s.revocations, err = revocation.Open(revocation.Options{
		Admission: s.admission, RevokesTokens: s.revokesTokens(), Logger: s.main, Store: s.state,
		Nodes: &s.nodes, Margin: s.nodes.margin, CatchUp: &s.catchUp, Group: s.group,
	})
	return err
}

func (s *server) newDrain(ctx context.Context) *drain.Service {
	return drain.New(ctx, drain.Options{
		Config: s.cfg, Spans: s.spans(), Logger: s.main, Store: s.state, Rooms: s.rooms, Participants: &s.frontend.participants,
		Recordings: s.recordings, Holders: []drain.Holder{s.keys, s.delivery}, EventsBehind: s.delivery.Behind, Cluster: s.nodes.cluster.Load,
	})
}
