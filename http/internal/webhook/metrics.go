package webhook

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/http/internal/metrics"
)

// newMetrics are those of a Sender.
func newMetrics(w *Sender) metrics.Collectors {
	return metrics.Collectors{
		metrics.Counter("fjord_webhook_delivered_total", "Webhook notifications delivered", w.counts.Delivered.Load),
		metrics.Counter("fjord_webhook_failed_total", "Webhook notifications given up: refused, expired, or overtaken in LiveKit's format", w.counts.Failed.Load),
		metrics.Counter("fjord_webhook_dropped_total", "Webhook notifications dropped: queue full", w.counts.Dropped.Load),
		metrics.Counter("fjord_webhook_retries_total", "Webhook delivery retries", w.counts.Retried.Load),
		metrics.Counter("fjord_webhook_merged_total", "Metadata updates not sent, because a later one superseded them in a backlog", w.counts.Merged.Load),
		metrics.Gauge("fjord_webhook_set_aside", "Waiting webhook notifications that their receiver refuses while it accepts others", w.setAside),
		metrics.Gauge("fjord_webhook_waiting", "Webhook notifications waiting for delivery", func() float64 { n, _ := w.Waiting(); return float64(n) }),
		metrics.Gauge("fjord_webhook_oldest_seconds", "Age of the oldest waiting webhook notification",
			func() float64 { _, oldest := w.Waiting(); return oldest.Seconds() }),
	}
}

// Describe implements prometheus.Collector.
func (w *Sender) Describe(ch chan<- *prometheus.Desc) { w.metrics.Describe(ch) }

// Collect implements prometheus.Collector.
func (w *Sender) Collect(ch chan<- prometheus.Metric) { w.metrics.Collect(ch) }
