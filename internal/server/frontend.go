package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/server/delivery"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/server/domain"
	"github.com/fjord-media/fjord/internal/server/keyring"
	"github.com/fjord-media/fjord/internal/server/listener"
	"github.com/fjord-media/fjord/internal/server/recordings"
	"github.com/fjord-media/fjord/internal/server/revocation"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/services/usage"
	"github.com/fjord-media/fjord/sfu"
)

// frontend is what clients meet beside REST: both websockets, peer tokens,
// and the media that peers connect to.
type frontend struct {
	cfg            config.Config
	log            *logx.Logger
	main           *slog.Logger
	group          *run.Group
	disk           diskspace.Disk
	listeners      *listener.Listeners
	domain         publicName
	mediaAddresses *domain.Media // nil without WebRTC
	keys           *keyring.Service
	tokens         *token.Signer
	admission      *httpapi.Admission
	revocations    *revocation.Service
	projects       *projects.Registry
	audit          *httpapi.AuditLog
	usage          *usage.Meter
	delivery       *delivery.Service
	recordings     *recordings.Service
	// The rooms and the cluster start later. cluster returns nil until then.
	cluster     func() *cluster.Cluster
	draining    func() bool
	awaitsAgent func(context.Context, room.ID) bool

	pages        httpapi.Origins
	sockets      *httpapi.Sockets
	meter        *httpapi.Meter
	traffic      *httpapi.Traffic
	media        *sfu.Engine // nil: FJ_WEBRTC_USED=false, and no components
	tlsName      string      // host that is advertised for media over TLS; "": the address
	monitor      *sfu.Monitor
	egress       *httpapi.LiveKitEgress
	liveKitKeys  httpapi.LiveKitKeys
	phones       *sip.Agent         // nil: no SIP
	telephony    *telephony.Service // likewise
	participants participant.Host
	encoders     encoders
	counts       componentMetrics
	reports      *httpapi.Reporter
}

// open follows the creation of the sockets.
func (f *frontend) open(ctx context.Context) error {
	if err := errors.Join(f.openEgress(), f.openIngress(), f.openTelephony()); err != nil {
		return err
	}
	if f.cfg.WebRTC.Used || len(f.cfg.ComponentsUsed) > 0 {
		if err := f.openMedia(machine.From(ctx)); err != nil {
			return listener.AdviseMedia(fmt.Errorf("start media: %w", err))
		}
	}
	return nil
}

// openMedia starts the media plane.
func (f *frontend) openMedia(on machine.Machine) error {
	w, log := f.cfg.WebRTC, f.log.Slog("sfu")
	if !w.Used { // components need rooms with media, and no port
		w = config.WebRTC{TurnIP: netip.AddrFrom4([4]byte{127, 0, 0, 1}), TurnListenIP: netip.AddrFrom4([4]byte{127, 0, 0, 1}), TurnPortMin: w.TurnPortMin, TurnPortMax: w.TurnPortMax}
	}
	options := sfu.EngineOptions{
		AdvertiseIP: w.TurnIP, ListenIP: w.TurnListenIP, PortMin: w.TurnPortMin, PortMax: w.TurnPortMax,
		TCPPort: w.TurnTCPPort, TLSPort: w.TurnTLSPort, TLSAdvertise: w.TurnTLSAdvertise,
		TLSFallback: !w.TurnTLSHidden, TLSName: w.TurnSharedHost, SharedTLSPort: w.TurnSharedPort,
		MaxPlayoutDelay: w.MaxPlayoutDelay, RawMetadata: true, Logger: log, Machine: on,
		SharedTCPPort: w.TurnSharedTCPPort, Segmentation: segmentationOf(w),
	}
	if d := f.domain; w.TurnTLSPort != 0 && w.TurnTLSCertPath == "" {
		f.tlsName = f.cfg.Domain
		options.TLS, options.TLSName = d.tlsConfig(), f.tlsName
		options.TLS.NextProtos = nil // the CA does not validate on this port
	} else if w.TurnTLSPort != 0 {
		pair, err := listener.NewCertificate("FJ_WEBRTC_TURN_TLS_CERT_PATH", w.TurnTLSCertPath, w.TurnTLSKeyPath, log)
		if err != nil {
			return fmt.Errorf("TURN over TLS: %w", err)
		}
		f.tlsName = pair.HostName(f.cfg.Host)
		options.TLS, options.TLSName = pair.Config(), f.tlsName
	}
	var err error
	if f.media, err = sfu.NewEngine(options); err != nil {
		return err
	}
	if w.Used {
		f.listeners.ShareWithTURN(f.media.ServeTURN)
		f.advertiseMedia()
		if own := f.domain.nodeAddress; own != nil && (w.TurnTLSPort == 0 || w.TurnTLSCertPath == "") {
			f.media.AdvertiseTLSAt(own.Certified)
		}
	}
	f.participants.Engine, f.participants.Logger = f.media, f.log.Slog("room")
	f.participants.Rooms = func() room.Service { return f.cluster().Anywhere() }
	f.monitor = sfu.NewMonitor(f.media)
	f.reports = httpapi.NewReporter(f.monitor.Read)
	f.traffic.Media = func() (ingress, egress int64) {
		total := f.monitor.Read().Total
		return total.Received.Bytes, total.Sent.Bytes
	}
	return nil
}

// advertiseMedia gives the engine its addresses before the first client or node can ask for them.
func (f *frontend) advertiseMedia() {
	addresses := f.mediaAddresses
	addresses.Projects = f.projects
	addresses.Attach(f.group.Context(), f.media)
	f.group.GoRestarting("media addresses", addresses.Run)
}

// join is asked by sockets only, which are served after the rooms began.
func (f *frontend) join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	return f.cluster().Service().Join(ctx, id, peer, sink)
}

// roomOptions are those of this node's rooms.
func (f *frontend) roomOptions(system *actor.System) roomactor.LocalOptions {
	opts := roomactor.LocalOptions{
		Address: f.cfg.Host, System: system, Logger: f.log.Slog("room"),
		Events: f.event, PeersDisabled: !f.cfg.WebRTC.Used,
	}
	if f.media != nil {
		opts.Media = roomactor.AdaptSFU(f.media, f.log.Slog("sfu"))
		opts.Components = f.components()
	}
	return opts
}

// event takes the events of this node's rooms, in the rooms' goroutines.
func (f *frontend) event(e room.Event) {
	f.sockets.Notify(e)
	f.delivery.Notify(e)
	f.count(e)
}

// count updates the metrics with a room event.
func (f *frontend) count(e room.Event) {
	f.meter.Notify(e)
	f.counts.notify(e)
}

// collectors are the metrics of the frontend.
func (f *frontend) collectors() []prometheus.Collector {
	list := []prometheus.Collector{f.meter, f.traffic, budgetMetrics{f.sockets, f.media}, f.egressCollector()}
	if f.telephony != nil {
		list = append(list, f.telephony.Collectors()...)
	}
	if f.monitor != nil {
		list = append(list, httpapi.NewMediaMetrics(f.monitor.Read), diagnostics.SocketMetrics(f.monitor))
	}
	return append(list, f.counts.collectors()...)
}

// report is this node's metrics report; the cluster asks for it each second.
func (f *frontend) report() map[string]any { return f.reports.Report() }

// extend adds to the API what the frontend serves.
func (f *frontend) extend(o httpapi.Options) httpapi.Options {
	cfg := f.cfg
	o.PeerAddress, o.CallFrameOrigins, o.CallBrand = f.peerAddress, cfg.CallFrameOrigins, cfg.CallBrand
	o.PeersDisabled, o.ComponentsUsed = !cfg.WebRTC.Used, cfg.ComponentsUsed
	if cfg.RESTChecksOrigin() {
		o.Pages = &f.pages
	}
	o.Streams, o.PastStreams = f.recordings.ServeStreams()
	o.Host, o.Resources = cfg.Host, cfg.ResourcesBasePath
	o.Admission, o.NodeOfRoom = f.admission, f.cluster().NodeOf
	if cfg.Dist.Enabled && cfg.RoomRouting == config.RoutingOff && !cfg.FeatureRequestRouting {
		o.InvitedRooms = f.cluster().Anywhere()
	}
	o.Recorder = f.recorder()
	o.Telephony = f.telephony
	o.RetryWebhooks, o.GiveUpWebhooks = f.delivery.RetryWebhooks, f.delivery.GiveUpWebhooks
	o.Tokens, o.Sockets, o.Traffic, o.LogLevel = f.tokens, f.sockets, f.traffic, f.log
	return o
}

// close ends sockets and media. Webhooks go on, see delivery.Service.EndEvents.
func (f *frontend) close(ctx context.Context) error {
	f.delivery.RefuseLostRooms()
	errs := []error{f.sockets.Close(ctx), f.recordings.Uploads.Close(ctx), f.group.StopAndWait(ctx)}
	f.recordings.Streams.Close()
	if f.phones != nil {
		errs = append(errs, f.phones.Close(ctx))
	}
	if f.media != nil {
		errs = append(errs, f.media.Close())
	}
	return errors.Join(errs...)
}

// origins translates FJ_CHECK_ORIGIN.
func origins(cfg config.Config) httpapi.Origins {
	o := httpapi.Origins{Host: cfg.Host, Local: cfg.RESTChecksOrigin()}
	switch check := cfg.CheckOrigin; check.Mode {
	case config.OriginAny:
		o.Any = true
	case config.OriginConn:
		o.SameHost = true
	case config.OriginList:
		o.Allowed = check.Allowed
	case config.OriginHost:
	}
	if cfg.PeerHost != "" { // invitation links open the call page on this host
		host, _, _ := strings.Cut(cfg.PeerHost, "/")
		o.Allowed = append(slices.Clip(o.Allowed), "//"+host)
	}
	return o
}
