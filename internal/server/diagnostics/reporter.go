// Package diagnostics reports the state of a node and its cluster: problems, ports, load
// history and peer quality. The dashboard, fjord check and the startup warnings use it.
package diagnostics

import (
	"context"
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/server/domain"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/sfu"
)

// Inputs are the parts of a running server that a Reporter reads.
type Inputs struct {
	Config  config.Config
	Logger  *slog.Logger
	Version string
	Started time.Time
	// Instance is that of overview.Node.
	Instance string
	// Cluster is a function because a cluster needs the request handlers before it can start.
	Cluster  func() *cluster.Cluster
	Node     *node.Node // nil without distribution
	Rooms    *roomactor.Local
	Ready    func() error // why the node accepts no rooms, or nil
	Media    *sfu.Engine  // nil without media
	Monitor  *sfu.Monitor // nil without media
	TLSName  string       // the host advertised for media over TLS, if any
	Uploads  *store.Uploads
	FFmpeg   *ffmpeg.Probe // nil if no component needs the program, or there is none
	Webhooks *httpapi.Webhooks
	OldToken *OldTokenUse
	// Measured gets each measurement of the peers. It may be nil.
	Measured func([]overview.Peer, time.Time)
	// CookieSigns reports whether the node accepts a signing key that is derived from the API token and the cookie.
	CookieSigns func() bool

	State     *statestore.Store
	Stateless error          // why State is nil
	Disk      diskspace.Disk // of FJ_RESOURCES_BASE_PATH
	// UnreadableRecords counts, by kind, the stored records that no key of this node opens. It may be nil.
	UnreadableRecords func() map[string]int
	// HasInboundTrunks may be nil.
	HasInboundTrunks func() bool
	// HasProjects may be nil.
	HasProjects func() bool
	// EmptyQueries are the names in which discovery has last found no node. It may be nil.
	EmptyQueries func() []string
	// RegistrationProblems are those of the SIP accounts that this node registers. It may be nil.
	RegistrationProblems func() []overview.Problem

	Certificate *domain.Manager     // nil without ACME
	Addresses   *domain.Media       // nil without WebRTC
	NodeAddress *domain.NodeAddress // nil without FJ_ACME_ADDRESSES
}

// Reporter describes one node and, by querying the others, its cluster. It changes neither.
type Reporter struct {
	in           Inputs
	problems     problems
	measurer     *measurer
	reverseDials reverseDials
	paths        pathMeter
	tlsFallback  tlsFallback
	conflicts    nameConflicts
}

// New returns a Reporter. Its history stays empty until Run is called.
func New(in Inputs) *Reporter {
	s := &Reporter{in: in}
	s.measurer = newMeasurer(s)
	return s
}

// Run samples the node's load and its peers' connection quality, and watches its links, until ctx ends.
func (s *Reporter) Run(ctx context.Context) error {
	for _, p := range bufferProblems(ctx, s) {
		s.in.Logger.Warn(p.Text + " " + p.Fix)
	}
	if s.in.Node != nil {
		cancel := s.in.Node.Subscribe(s.conflicts.note)
		defer cancel()
	}
	return s.measurer.run(ctx)
}

// Handlers serve requests from the Reporters of other nodes.
func (s *Reporter) Handlers() cluster.Questions {
	return cluster.Questions{
		questionOverview:     overviews{s}.answer,
		questionRooms:        roomPages{s}.answer,
		questionProjectRooms: roomPages{s}.answer,
		questionHistory:      measurements{s}.answerHistory,
		questionPeers:        measurements{s}.answerPeers,
	}
}

// Extend adds the dashboard's data sources to the options of the API.
func (s *Reporter) Extend(o httpapi.Options) httpapi.Options {
	o.Overview, o.RoomPages, o.Measurements = overviews{s}, roomPages{s}, measurements{s}
	return o
}

// name is empty without distribution.
func (s *Reporter) name() string {
	if s.in.Node == nil {
		return ""
	}
	return s.in.Node.Name()
}
