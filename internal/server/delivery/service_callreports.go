package delivery

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/room"
)

// newCallReports comes before the rooms and the cluster, which it uses only once they report or ask.
func (s *Service) newCallReports() *callreport.Service {
	return callreport.New(callreport.Options{
		Limit: s.opts.Config.ReportMemory << 20, Retention: s.opts.Config.EventRetention, Cluster: s.opts.Nodes, Store: s.opts.Store, Logger: s.opts.Logger.Slog("report"),
		Connections: func() []room.PeerReport { return s.opts.Rooms().Connections() },
		Publish:     func(r room.PeerReport) { s.Publish(r.Webhook, r) },
	})
}

// StartReports begins the periodic work of the call reports.
func (s *Service) StartReports() {
	s.opts.Group.GoObserving("call reports", s.Calls.Run)
	s.opts.Group.GoObserving("open connections", s.Calls.RunStoring)
}

func reportMetrics(r *callreport.Service) []prometheus.Collector {
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_report_bytes", Help: "Memory that the reports of ended connections take."},
			func() float64 { return float64(r.Usage().Bytes) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_report_standby_connections", Help: "Connections of other nodes that this node reports if their node is lost."},
			func() float64 { return float64(r.Copies()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "fjord_report_evicted_total", Help: "Reports of this node's connections that were dropped before their retention ended."},
			func() float64 { return float64(r.Usage().Evicted) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "fjord_report_evicted_copies_total", Help: "Copies of other nodes' reports that were dropped before their retention ended."},
			func() float64 { return float64(r.Usage().EvictedCopies) }),
	}
}
