package server

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
)

// Of hookTime, a node that stops has between minHandOver and handOverTime to copy its events.
const (
	minHandOver  = time.Second
	handOverTime = 3 * time.Second
)

// rejoinTime lets a restarted node learn which of its webhooks another node has delivered meanwhile.
const rejoinTime = 5 * time.Second

// events is a node's event log, and its exchange with the other nodes.
type events struct {
	log    *eventlog.Log
	copier *eventcluster.Copier
	replay eventcluster.Replay
	group  *run.Group
}

// openEvents comes before everything that produces events.
func (s *server) openEvents(ctx context.Context) error {
	logger := s.log.Slog("events")
	log, err := eventlog.Open(eventlog.Options{Store: s.state, Retention: s.cfg.EventRetention, Limit: s.cfg.EventLogSize << 20, Logger: logger})
	if err != nil {
		return err
	}
	s.events = &events{
		log: log, replay: eventcluster.Replay{Log: log, Cluster: &s.nodes}, group: run.NewGroup(context.WithoutCancel(ctx), "events", logger),
		copier: eventcluster.NewCopier(eventcluster.Options{Log: log, Cluster: &s.nodes, Margin: s.nodes.margin, Logger: logger, Received: func(r eventlog.Record) {
			s.previous.received(r)
			s.frontend.hooks.ObserveRecord(r)
			if report, ok := notification.ReportOf(r); ok {
				s.calls.EndedElsewhere(report)
			}
		}}),
	}
	return nil
}

func (s *server) adoption() eventcluster.Adoption {
	return eventcluster.Adoption{Copier: s.events.copier, Send: s.frontend.hooks.Adopt}
}

// resumeWebhooks queues what this node's earlier runs have left. With spanning rooms, adoption does
// that later, because another node's outbox may have them.
func (s *server) resumeWebhooks() {
	if s.spans() {
		s.frontend.hooks.AwaitPending()
		return
	}
	adoption := s.adoption()
	if s.cfg.Dist.Enabled {
		adoption.Send = func(r eventlog.Record) { s.frontend.hooks.AdoptAfter(r, rejoinTime) }
	}
	adoption.Resume()
}

// exchangeEvents follows the start of the cluster.
func (s *server) exchangeEvents() {
	adoption := s.adoption()
	if s.spans() {
		adoption.InOutbox = s.cluster.OutboxIDs
	}
	s.frontend.group.Go("adoption", adoption.Run)
	if s.node != nil {
		s.events.copier.Run(s.events.group)
	}
}

// endEvents sends the last webhooks, and then hands over the log, within hookTime.
func (s *server) endEvents(ctx context.Context) error {
	if s.frontend == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, hookTime)
	defer cancel()
	if s.cluster != nil {
		defer s.handOverEvents(ctx)
	}
	if s.node != nil {
		return s.frontend.endWebhooks(ctx, hookTime-minHandOver)
	}
	return s.frontend.endWebhooks(ctx, hookTime)
}

// handOverEvents follows the last webhook, so that the other nodes learn which ones are left to them.
func (s *server) handOverEvents(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTime)
	defer cancel()
	if !s.events.copier.HandOver(ctx, s.events.group) {
		s.main.Info("Stopping before the other nodes have confirmed their copies of the event log")
	}
	s.events.group.Stop()
}

func (e *events) collectors() []prometheus.Collector {
	evicted := func(kind string, read func(eventlog.Usage) int64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "fjord_events_evicted_total", Help: "Events that the log dropped at its size limit.", ConstLabels: prometheus.Labels{"kind": kind},
		}, func() float64 { return float64(read(e.log.Usage())) })
	}
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_events_bytes", Help: "Size of the event log, with its copies from other nodes."},
			func() float64 { return float64(e.log.Usage().Bytes) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_events_nodes_behind", Help: "Nodes that still lack copies of events from this node."},
			func() float64 { return float64(e.copier.Behind()) }),
		evicted("routine", func(u eventlog.Usage) int64 { return u.EvictedRoutine }),
		evicted("essential", func(u eventlog.Usage) int64 { return u.EvictedEssential }),
	}
}

func (e *events) close(ctx context.Context) error {
	return errors.Join(e.log.Close(ctx), e.group.StopAndWait(ctx))
}
