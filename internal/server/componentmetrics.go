package server

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/room"
)

// componentMetrics is what a node counts of its components.
type componentMetrics struct {
	running    *prometheus.GaugeVec
	crashed    prometheus.Counter
	outOfSpace prometheus.Counter
	composers  *roomvideo.Load
}

func newComponentMetrics() componentMetrics {
	return componentMetrics{
		composers:  roomvideo.NewLoad(),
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

func (m componentMetrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{
		m.running, m.crashed, m.outOfSpace,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_composers", Help: "Recordings and streams that compose or transcode video"}, func() float64 {
			running, _ := m.composers.Count()
			return float64(running)
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_composers_overloaded", Help: "Composers that have reduced their video for lack of CPU"}, func() float64 {
			_, overloaded := m.composers.Count()
			return float64(overloaded)
		}),
	}
}
