package delivery

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// events is a node's event log, and its exchange with the other nodes.
type events struct {
	log    *eventlog.Log
	copier *eventcluster.Copier
	replay eventcluster.Replay
	group  *run.Group
	// translated: the node sends webhooks in LiveKit's format.
	translated bool
}

// translates reports whether a room may have webhooks in LiveKit's format.
func (e *events) translates(room string) bool { return e.translated || project.Of(room) != "" }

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

// unfinishedRoom reads the logs of all nodes. open is nil if they have the room's end.
func (e *events) unfinishedRoom(ctx context.Context, id string) (open *notification.UnfinishedRoom, complete bool) {
	rooms := notification.Unfinished{}
	for page := (eventcluster.Page{More: true}); page.More; {
		page = e.replay.Read(ctx, page.Next, id, eventcluster.MaxPage)
		if len(nodes.WithoutDown(page.Missing)) > 0 {
			return nil, false
		}
		for _, r := range page.Records {
			rooms.Add(r)
		}
	}
	return rooms[id], true
}

// unfinishedTranslations reads the logs of all nodes.
func (e *events) unfinishedTranslations(ctx context.Context, id string) httpapi.LiveKitUnfinished {
	open, replay := httpapi.LiveKitUnfinished{}, e.replay
	replay.Verbatim = true
	for page := (eventcluster.Page{More: e.translates(id)}); page.More && ctx.Err() == nil; {
		page = replay.Read(ctx, page.Next, id, eventcluster.MaxPage)
		for _, r := range page.Records {
			open.Add(r)
		}
	}
	return open
}
