package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/rtmpin"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	encoderActivity = "RTMP encoders"
	// encoderMetadata are those of a peer that publishes with one of Fjord's stream keys.
	encoderMetadata = `{"client":"RTMP"}`
)

var errStreamKey = errors.New("invalid stream key")

// encoders has what lets encoders publish with a key, beside the routes of WHIP.
type encoders struct {
	ingress     *httpapi.LiveKitIngress
	transcoders func() *ffmpeg.Transcoders // shared with cameras and files
	probe       *ffmpeg.Probe              // nil unless a component may need ffmpeg
}

func (f *frontend) openIngress() (err error) {
	f.encoders.ingress, err = httpapi.OpenLiveKitIngress(httpapi.LiveKitIngressOptions{
		Records:      f.keys.RecordOptions(f.log.Slog("http")),
		Participants: &f.participants, AutoCreate: !f.cfg.LiveKit.NoAutoCreate, RoomDefaults: liveKitRoomDefaults(f.cfg.LiveKit),
		RTMPURL: diagnostics.RTMPURL(f.cfg), WHIPURL: diagnostics.PublicURL(f.cfg, cmp.Or(f.cfg.PeerHost, f.cfg.Host)) + "/whip",
		Keys: f.liveKitKeys, WebhookURL: f.delivery.Hooks.TranslatedURL, Append: f.delivery.Hooks.Append,
	})
	return err
}

func (f *frontend) serveEncoders() {
	if probe := f.encoders.probe; probe != nil {
		f.group.GoOwned("ffmpeg probe", nil, func(ctx context.Context) error { probe.Run(ctx, f.main); return nil })
	}
	f.encoders.ingress.Start(f.group, f.cluster().Anywhere())
	if l := f.listeners.RTMP(); l != nil {
		server := &rtmpin.Server{Authenticate: f.authenticateEncoder, Transcoders: f.encoders.transcoders(), Logger: f.log.Slog("room")}
		f.group.GoCritical("rtmp", func(ctx context.Context) error { return server.Serve(ctx, l) })
	}
}

// authenticateEncoder refuses peer tokens, which allow more than publishing, because RTMP has no encryption.
func (f *frontend) authenticateEncoder(ctx context.Context, key string) (rtmpin.Publisher, error) {
	if !strings.HasPrefix(key, "fjsk.") {
		e, err := f.encoders.ingress.Authenticate(ctx, key, false)
		return func(ctx context.Context, s *rtmpin.Stream) error { return e.Publish(ctx, encoderActivity, s) }, err
	}
	claims, err := f.tokens.VerifyForOffer(key, time.Now())
	if err != nil {
		return nil, errStreamKey
	}
	return func(ctx context.Context, s *rtmpin.Stream) error {
		if err := f.publishAsPeer(ctx, claims, s); err != nil && !errors.Is(err, participant.ErrClosed) {
			return fmt.Errorf("peer %s of room %s: %w", claims.Peer, claims.Room, err)
		}
		return nil
	}, nil
}

// publishAsPeer replaces an earlier stream, which may be dead without the server knowing, but no other client.
func (f *frontend) publishAsPeer(ctx context.Context, claims token.Claims, s *rtmpin.Stream) error {
	r, err := f.cluster().Anywhere().Get(room.WithAttendingPeers(ctx), room.ID(claims.Room))
	if err = cmp.Or(err, participant.CheckH264(r)); err != nil {
		return err
	}
	if slices.ContainsFunc(r.Peers, func(p room.Peer) bool {
		metadata, _ := json.Marshal(p.Metadata) // they came as JSON
		return p.ID == claims.Peer && p.Status == room.Connected && string(metadata) != encoderMetadata
	}) {
		return room.ErrPeerConnected
	}
	p, err := f.participants.Join(ctx, participant.Options{Room: r.ID, Peer: claims.Peer, Metadata: json.RawMessage(encoderMetadata), Activity: encoderActivity, Replaces: true})
	if err != nil {
		return err
	}
	defer p.Leave(lkpb.DisconnectReason_CLIENT_INITIATED)
	return p.Run(s, nil)
}
