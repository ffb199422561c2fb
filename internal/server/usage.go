package server

import (
	"context"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/usage"
)

// connectionEnded takes the reports of this node's connections.
func (s *server) connectionEnded(r room.PeerReport) {
	s.usage.Ended(r)
	s.delivery.Calls.Ended(r)
}

// writeUsage is the last use of the other nodes for it, after the rooms have ended.
func (s *server) writeUsage(ctx context.Context) error {
	s.usage.Write(ctx)
	return nil
}

// metered counts the time of the components that store a room's media.
type metered struct {
	component.Kind
	meter  *usage.Meter
	stores func(component.Options) bool
}

// Unwrap exposes the optional methods of the kind.
func (m metered) Unwrap() component.Kind { return m.Kind }

// Run implements component.Kind.
func (m metered) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	if m.stores(o) {
		defer m.meter.Record(room.ID(s.Room()))()
	}
	return m.Kind.Run(ctx, s, o)
}

var (
	projectRooms     = projectDesc("rooms", "Rooms of a project that this node owns")
	projectPeers     = projectDesc("peers", "Peers of a project that are connected to this node")
	projectConnected = projectDesc("participant_seconds_total", "Time for which the peers of a project were connected to this node")
	projectRecorded  = projectDesc("recorded_seconds_total", "Time for which this node has recorded the rooms of a project")
)

func projectDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("fjord_project_"+name, help, []string{"project"}, nil)
}

// projectMetrics has series for each project that this node has served, and with an empty label for the rooms without one.
type projectMetrics struct{ s *server }

// Describe implements prometheus.Collector.
func (projectMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{projectRooms, projectPeers, projectConnected, projectRecorded} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m projectMetrics) Collect(ch chan<- prometheus.Metric) {
	rooms, peers, totals := map[project.ID]float64{}, map[project.ID]float64{}, m.s.usage.Totals()
	hosted, _ := m.s.cluster.Hosted().List(context.Background()) // it reads memory
	for _, r := range hosted {
		rooms[project.Of(r.ID)]++
	}
	for _, c := range m.s.rooms.Presences() {
		peers[project.Of(c.Room)]++
	}

	ids := slices.Concat([]project.ID{""}, slices.Collect(maps.Keys(rooms)), slices.Collect(maps.Keys(totals)))
	slices.Sort(ids)
	for _, id := range slices.DeleteFunc(slices.Compact(ids), m.s.projects.Deleted) {
		ch <- prometheus.MustNewConstMetric(projectRooms, prometheus.GaugeValue, rooms[id], string(id))
		ch <- prometheus.MustNewConstMetric(projectPeers, prometheus.GaugeValue, peers[id], string(id))
		ch <- prometheus.MustNewConstMetric(projectConnected, prometheus.CounterValue, totals[id].Connected.Seconds(), string(id))
		ch <- prometheus.MustNewConstMetric(projectRecorded, prometheus.CounterValue, totals[id].Recorded.Seconds(), string(id))
	}
}
