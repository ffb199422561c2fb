package server

import (
	"context"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/room"
)

// componentMetrics is what a node counts of its components.
type componentMetrics struct {
	running    *prometheus.GaugeVec
	crashed    prometheus.Counter
	outOfSpace prometheus.Counter
}

func newComponentMetrics() componentMetrics {
	return componentMetrics{
		running:    prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "fjord_components", Help: "Running components"}, []string{"type"}),
		crashed:    prometheus.NewCounter(prometheus.CounterOpts{Name: "fjord_component_crashes_total", Help: "Component crashes"}),
		outOfSpace: prometheus.NewCounter(prometheus.CounterOpts{Name: "fjord_disk_stopped_components_total", Help: "Recordings and streams that were ended for lack of disk space"}),
	}
}

// notify takes the events of this node's rooms.
func (m componentMetrics) notify(e room.Event) {
	if _, crashed := e.(room.ComponentCrashed); crashed {
		m.crashed.Inc()
	}
}

// count counts the components of a type from now on.
func (m componentMetrics) count(name string, k component.Kind) component.Kind {
	return counted{k, m.running.WithLabelValues(name)}
}

type counted struct {
	component.Kind
	running prometheus.Gauge
}

// Unwrap exposes the optional methods of the kind.
func (c counted) Unwrap() component.Kind { return c.Kind }

// Run implements component.Kind.
func (c counted) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	c.running.Inc()
	defer c.running.Dec()
	return c.Kind.Run(ctx, s, o)
}

// collectors are those of the components, and of what they have stored.
func (m componentMetrics) collectors(uploads *store.Uploads, disk diskspace.Disk, cfg config.Config) []prometheus.Collector {
	free := func() float64 { return float64(disk.Space().Free) }
	records := slices.Contains(cfg.ComponentsUsed, room.ComponentHLS) || slices.Contains(cfg.ComponentsUsed, room.ComponentRecording)
	minFree := func() float64 {
		if !records {
			return 0
		}
		return float64(disk.Space().Limit(diskspace.Low))
	}
	return append(uploadCollectors(uploads), m.running, m.crashed, m.outOfSpace,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_disk_min_free_bytes", Help: "Free space below which no recording starts; 0 on a node that does not record"}, minFree),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_disk_free_bytes", Help: "Space left at FJ_RESOURCES_BASE_PATH"}, free))
}
