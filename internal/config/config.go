// Package config turns FJ_* (or, as before, JF_*) environment variables and
// flags of the same names into one Config.
//
// Load is pure: everything it knows of the machine comes in by System. It
// never stops at the first mistake: all problems come back together, each with
// the variable's name and the fix. The table of variables (Variables) is data;
// flags, documentation and `fjord config` are made from it.
package config

import (
	"net/netip"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/brand"
)

// Config is the configuration in effect. It is a value: pass it, never change
// one that is in use, and treat its slices as read-only. Formatting or logging
// it shows no secret.
type Config struct {
	// Development is true when no API token is set: the token is then
	// "development" and the server listens on loopback only.
	Development bool

	ServerAPIToken Secret     // bearer token of REST and of the server socket; never empty
	OldAPIToken    Secret     // accepted beside it; empty: none
	Host           string     // host[:port][/path] that clients are sent to (fishjam_address)
	IP             netip.Addr // HTTP listen address
	Port           int        // HTTP listen port, 1–65535
	SSLKeyPath     string     // PEM private key; empty: plain HTTP
	SSLCertPath    string     // PEM certificate chain; set exactly when SSLKeyPath is
	SecretKeyBase  Secret     // key of peer tokens; never empty
	CheckOrigin    OriginCheck

	Domain       string // public name in lower-case ASCII, or an IP address if HTTPS allows one; empty: none
	HTTPS        string // HTTPSACME, HTTPSProxy or HTTPSSelfSigned; empty: not set
	PublicHTTPS  bool   // clients use HTTPS whatever reaches this node, by FJ_HTTPS or the scheme in FJ_HOST
	ACME         ACME
	RedirectPort int // redirects HTTP to HTTPS; 0: none

	ProxyProtocolFrom []netip.Prefix // proxies whose PROXY protocol headers are accepted

	CallFrameOrigins []string // may show the call page in a frame, each as scheme://host[:port]
	CallBrand        brand.Brand
	CallLogoPath     string

	OldSecretKeyBase Secret // what it signed stays valid; empty: none

	ResourcesBasePath string // absolute path of recordings and HLS files
	ResourcesNote     string // file that must name ResourcesBasePath, for a start from another working directory; empty: none
	MetricsIP         netip.Addr
	MetricsPort       int    // 1–65535
	LogLevel          string // debug, info, warning or error
	StructuredLogging bool   // JSON lines instead of text
	GitCommit         string // shown by /health and at start

	MetricsRoomLabels  bool          // series of single rooms are among the metrics
	MetricsPprof       bool          // the metrics port serves /debug/pprof/
	MaxRooms           int           // rooms on this node; 0: no limit
	MaxForwardedTracks int           // forwarded tracks on this node from which it takes no rooms; 0: no limit
	DrainTimeout       time.Duration // how long SIGTERM lets rooms end by themselves; 0: not at all
	RestartInPlace     bool          // this server returns with its ResourcesBasePath, so a single one stores its rooms at SIGTERM
	RestartNeverWaits  bool          // it then stops at once, whatever DrainTimeout is
	WebhookAllow       WebhookAllow
	RTMPAllow          WebhookAllow
	S3Allow            WebhookAllow
	JoinKey            Secret   // verifies join tokens; empty: none is accepted
	OldJoinKey         Secret   // verifies them as well; empty: none
	JoinAudience       string   // their claim aud must name it; empty: not required
	WebhookSecret      Secret   // key that signs webhooks, as bytes; empty: they are not signed
	OldWebhookSecret   Secret   // signs them as well; empty: none
	WebhookTopics      []string // Fjord's own notifications that all webhooks get, without repetitions; nil: by the format
	WebhookURL         Secret   // of rooms without their own; it may contain credentials
	OldWebhookURL      Secret   // an earlier WebhookURL, which it replaces in rooms and events
	WebhookFormat      string   // of all webhooks, WebhookJSON or WebhookProtobuf; empty: by the kind of URL
	ReportMemory       int      // MiB for the call reports of ended connections

	EventRetention   time.Duration // of the event log
	EventLogSize     int           // MiB
	WebhookRetryTime time.Duration

	ComponentsUsed     []string // of hls, rtsp, file, sip, recording, rtmp; no repetitions
	SIPIP              string   // external address of SIP components; empty unless sip is used, or if it is the media address
	SIPPort            int      // UDP
	SIP                SIP
	RTMPPort           int    // TCP, for encoders; 0: off
	RTMPURL            string // of that port, as encoders reach it; empty: derived
	FFmpeg             string // program, or off
	MaxTranscoders     int
	MinFreeDisk        int           // MiB, below which nothing is recorded
	RecordingRetention time.Duration // 0: recordings stay
	S3                 S3
	GCP                GCP

	MaxCompositions int // 0: no limit

	WebRTC WebRTC
	Dist   Dist

	LiveKit LiveKit

	// RequireSignedURLs closes streams to requests without a signature or the API token.
	RequireSignedURLs bool

	// FeatureRequestRouting routes requests to the node that holds the room.
	FeatureRequestRouting bool
	RoomRouting           string // RoutingOff, RoutingTransparent or RoutingSpanning
	PeerHost              string // where peers of spanning rooms connect; "": at their node
	Region                string // in lower case
	RoomPlacement         string // PlacementReserved or PlacementPlain

	sources map[string]string // variable → the name it was read by, absent: default
	derived map[string]string // variable → the one from which its value follows
	unknown []string          // FJ_ names of the environment that are not variables

	refusals Problems
}

// UnknownVariables returns the sorted FJ_ names that are set but ignored. Most are misspelt.
func (c Config) UnknownVariables() []string { return c.unknown }

// TLS reports whether the HTTP listener speaks HTTPS.
func (c Config) TLS() bool { return c.SSLCertPath != "" || c.ACME.Used() }

// Trial reports whether the API token is the manual's, set or not. Anyone knows a trial's secrets, so
// it serves only its own network. Every other server refuses such secrets.
func (c Config) Trial() bool { return c.ServerAPIToken == developmentToken }

// RESTChecksOrigin reports whether FJ_CHECK_ORIGIN goes for REST as well as for websockets,
// because a token that the server accepts is public, and keeps no web page out.
func (c Config) RESTChecksOrigin() bool { return c.Trial() || c.OldAPIToken == developmentToken }

// RestartWaits reports whether a single server that has stored its rooms waits for the calls that cannot reconnect.
func (c Config) RestartWaits() bool {
	return !c.RestartNeverWaits && c.DrainTimeout > 0 && c.IsChosen("FJ_DRAIN_TIMEOUT")
}

// IsSet reports whether a variable of the table, its flag or its file was given.
func (c Config) IsSet(variable string) bool {
	_, ok := c.sources[variable]
	return ok
}

// SealingKey encrypts the secrets on the node's disk. It is nil if the operator has set none.
func (c Config) SealingKey() []byte {
	if !c.IsSet("FJ_SECRET_KEY_BASE") {
		return nil
	}
	return []byte(c.SecretKeyBase)
}

// IsChosen is IsSet, but false for the default of an image, a unit or a chart.
func (c Config) IsChosen(variable string) bool {
	return c.IsSet(variable) && !strings.HasPrefix(c.sources[variable], imagePrefix)
}

// S3 holds the node-wide storage credentials for recordings. Either all of
// Bucket, Region, AccessKeyID and SecretAccessKey are set or none; UseRole replaces the last two.
type S3 struct {
	Bucket          string
	Region          string
	AccessKeyID     Secret
	SecretAccessKey Secret
	PathPrefix      string
	Endpoint        string // URL; "": Amazon's
	SessionToken    Secret // of temporary keys
	UseRole         bool   // look up the credentials of the machine's or container's role
}

// Used reports whether credentials are set.
func (s S3) Used() bool { return s.Bucket != "" }

// GCP has the addresses for egresses to Google Cloud Storage. "" is Google's.
type GCP struct {
	TokenURL   string
	StorageURL string
}

// WebRTC configures the media port. With Used false the other fields are zero.
type WebRTC struct {
	Used         bool
	TurnIP       netip.Addr // address announced to clients; of TurnHosts, the first IP address, if any
	TurnHosts    string     // all addresses and host names, separated by commas; empty: only TurnIP
	TurnName     string     // the name in FJ_DOMAIN or FJ_HOST whose addresses are announced; TurnIP is then invalid
	TurnListenIP netip.Addr // address the media sockets bind to
	TurnPortMin  int        // 0–65535
	TurnPortMax  int        // TurnPortMin–65535
	TurnTCPPort  int        // 0: no TCP

	TurnTLSPort      int    // 0: TURN over TLS has no port of its own
	TurnTLSAdvertise bool   // advertise TURN over TLS to all clients
	TurnTLSHidden    bool   // advertise it to none, not even to those that support it
	TurnSharedHost   string // where clients reach TURN on the HTTPS port; set when TurnSharedPort is
	TurnSharedPort   int    // the public port; 0: not advertised
	TurnTLSCertPath  string // PEM certificate chain; set when TurnTLSPort is, unless ACME provides it
	TurnTLSKeyPath   string // PEM private key; set when TurnTLSPort is

	TurnSharedTCPPort int // the HTTPS port, if it serves TURN over plain TCP too; 0: it does not

	// With neither of these, the kernel's release decides about UDP segmentation.
	SegmentationOn, SegmentationOff bool

	MaxPlayoutDelay time.Duration // that subscribers are asked for; 0: they are not asked
}

// OriginMode says how the Origin header of a websocket request is checked.
type OriginMode int

// The ways of checking an Origin.
const (
	OriginHost OriginMode = iota // its host must be Config.Host's host
	OriginAny                    // anything goes
	OriginConn                   // scheme, host and port must be those of the request
	OriginList                   // it must match an entry of OriginCheck.Allowed
)

// OriginCheck is the value of FJ_CHECK_ORIGIN.
type OriginCheck struct {
	Mode    OriginMode
	Allowed []string // of OriginList: host, //host:port, //*.host or scheme://host
}
