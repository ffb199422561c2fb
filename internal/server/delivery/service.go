// Package delivery brings the events of rooms to backends. It keeps the event log and its copies on other nodes,
// sends webhooks, collects call reports, and after a restart closes what the previous run has left open.
package delivery

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Webhooks tell backends of the rooms that end with the server. With drain.StopTime and
// store.FlushIdle they stay below the 10 s after which `docker stop` kills.
const (
	HookTime  = 5 * time.Second // for all that wait, and for the handover of the event log
	hookQuiet = time.Second     // without a delivery that succeeds
)

// Of HookTime, a node that stops has between minHandOver and handOverTime to copy its events.
const (
	minHandOver  = time.Second
	handOverTime = 3 * time.Second
)

// Options are the parts of a node that a Service uses.
type Options struct {
	Config config.Config
	Spans  bool      // rooms span nodes
	Began  time.Time // when the node was started
	Logger *logx.Logger
	Store  *statestore.Store // nil: the node runs in memory
	Nodes  nodes.Cluster
	Margin func() time.Duration // see cluster.Cluster.Margin
	Bus    *cluster.Bus
	// Group ends before the last webhooks are sent.
	Group          *run.Group
	WebhookSecrets [][]byte
	LiveKitKeys    []httpapi.LiveKitKey

	// The rooms and the cluster start later, because their events need somewhere to go. Cluster returns nil until then.
	Rooms   func() *roomactor.Local
	Cluster func() *cluster.Cluster
	// Projects returns nil until they are opened, which precedes ReadEventLog.
	Projects func() *projects.Registry
}

// distributed is false until the Erlang node has started.
func (o *Options) distributed() bool { return o.Nodes.Self().Node != "" }

// Service is the delivery of one node. A start calls Open, ReadEventLog, SetRun, Start and StartReports,
// and a stop calls RefuseLostRooms, EndEvents and Close.
type Service struct {
	Hooks *httpapi.Webhooks
	Calls *callreport.Service

	opts     *Options
	main     *slog.Logger
	events   *events
	previous *previousRun
	lost     *lostRooms
}

// Open comes before everything that produces events.
func Open(ctx context.Context, o Options) (*Service, error) {
	logger := o.Logger.Slog("events")
	log, err := eventlog.Open(eventlog.Options{Store: o.Store, Retention: o.Config.EventRetention, Limit: o.Config.EventLogSize << 20, Logger: logger})
	if err != nil {
		return nil, err
	}
	s := &Service{opts: &o, main: o.Logger.Slog("main")}
	s.events = &events{
		log: log, replay: eventcluster.Replay{Log: log, Cluster: o.Nodes}, group: run.NewGroup(context.WithoutCancel(ctx), "events", logger),
		copier: eventcluster.NewCopier(eventcluster.Options{Log: log, Cluster: o.Nodes, Margin: o.Margin, Logger: logger, Received: func(r eventlog.Record) {
			s.previous.received(r)
			s.Hooks.ObserveRecord(r)
			if report, ok := notification.ReportOf(r); ok {
				s.Calls.EndedElsewhere(report)
			}
		}}),
		translated: o.Config.LiveKit.WebhookURL != "",
	}
	s.Hooks, s.Calls = s.newWebhooks(ctx), s.newCallReports()
	s.lost = &lostRooms{hooks: s.Hooks, events: s.events, group: o.Group}
	return s, nil
}

// ReadEventLog restores the call reports and the pending webhooks. It precedes the first event.
func (s *Service) ReadEventLog() (err error) {
	s.previous, err = readEventLog(s.opts, s.events, s.Hooks, s.Calls, s.resumeWebhooks)
	return err
}

// SetRun follows the start of the Erlang node, whose name and creation the log then gives to its events.
func (s *Service) SetRun() { s.events.log.SetRun(s.opts.Nodes.Self()) }

// Start follows the start of the cluster and the restoration of persistent rooms, and precedes the first client.
func (s *Service) Start() {
	s.previous.close()
	s.exchangeEvents()
	s.opts.Group.GoRestarting("webhooks of projects", s.followProjects(s.Hooks.Projects.Registry().Changes()))
}

// Handlers respond to the requests of other nodes.
func (s *Service) Handlers() cluster.Questions {
	questions := cluster.Questions{
		questionBacklog:          s.serveBacklog,
		questionRetryWebhooks:    s.serveWebhookRetry,
		questionGiveUpWebhooks:   s.serveGiveUp,
		eventcluster.RequestCopy: s.events.copier.Receive,
		eventcluster.RequestRead: s.events.replay.Serve,
	}
	maps.Copy(questions, s.Calls.Handlers())
	return questions
}

// Collectors are the metrics of webhooks, the event log and call reports.
func (s *Service) Collectors() []prometheus.Collector {
	return slices.Concat([]prometheus.Collector{s.Hooks}, s.events.collectors(), reportMetrics(s.Calls))
}

// Replay reads the event logs of all nodes.
func (s *Service) Replay() eventcluster.Replay { return s.events.replay }

// NoteRequests wraps the API, whose requests show that this node is not cut off.
func (s *Service) NoteRequests(api http.Handler) http.Handler { return s.previous.noteRequests(api) }

// Behind reports whether other nodes still lack copies of this node's events.
func (s *Service) Behind() bool { return s.opts.distributed() && s.events.copier.Behind() > 0 }

// Unshared covers a log that no node which stays copies. Behind covers a copy that is behind.
func (s *Service) Unshared(_ context.Context, staying []string) []overview.Unshared {
	bytes := int64(s.events.log.Usage().Bytes)
	if bytes == 0 || s.opts.distributed() && slices.ContainsFunc(s.events.copier.Receivers(), func(name string) bool { return slices.Contains(staying, name) }) {
		return nil
	}
	return []overview.Unshared{{Kind: overview.UnsharedEvents, Text: "the event log, with call reports and undelivered webhooks", Bytes: bytes}}
}

// rejoinTime lets a restarted node learn which of its webhooks another node has delivered meanwhile.
const rejoinTime = 5 * time.Second

func (s *Service) adoption() eventcluster.Adoption {
	return eventcluster.Adoption{Copier: s.events.copier, Send: s.Hooks.Adopt}
}

// resumeWebhooks queues what this node's earlier runs have left. With spanning rooms, adoption does
// that later, because another node's outbox may have them.
func (s *Service) resumeWebhooks() {
	if s.opts.Spans {
		s.Hooks.AwaitPending()
		return
	}
	adoption := s.adoption()
	if s.opts.Config.Dist.Enabled {
		adoption.Send = func(r eventlog.Record) { s.Hooks.AdoptAfter(r, rejoinTime) }
	}
	adoption.Resume()
}

// exchangeEvents follows the start of the cluster.
func (s *Service) exchangeEvents() {
	adoption := s.adoption()
	if s.opts.Spans {
		adoption.InOutbox = s.opts.Cluster().OutboxIDs
	}
	s.opts.Group.GoRestarting("adoption", adoption.Run)
	if s.opts.distributed() {
		s.events.copier.Run(s.events.group)
	}
}

// EndEvents sends the last webhooks, and then hands over the log, within HookTime. closeTime bounds the
// wait for the senders to end, and sendTime the webhooks.
func (s *Service) EndEvents(ctx context.Context, sendTime, closeTime time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, HookTime)
	defer cancel()
	if s.opts.Cluster() != nil {
		defer s.handOverEvents(ctx)
	}
	if s.opts.distributed() {
		return s.endWebhooks(ctx, min(sendTime, HookTime-minHandOver), closeTime)
	}
	return s.endWebhooks(ctx, sendTime, closeTime)
}

// handOverEvents follows the last webhook, so that the other nodes learn which ones are left to them.
func (s *Service) handOverEvents(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTime)
	defer cancel()
	if !s.events.copier.HandOver(ctx, s.events.group) {
		s.main.Info("Stopping before the other nodes have confirmed their copies of the event log")
	}
	s.events.group.Stop()
}

// FlushEvents queues the event log's changes for the state file at once.
func (s *Service) FlushEvents() { s.events.log.Flush() }

// Close follows the stop of the rooms and the cluster.
func (s *Service) Close(ctx context.Context) error { return s.events.close(ctx) }
