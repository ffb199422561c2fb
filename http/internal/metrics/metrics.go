// Package metrics is what Prometheus reads of a node, and the metrics reports of its rooms.
//
// Names that begin with fishjam_, phoenix_ and vm_ are the original's, with its help texts.
package metrics

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// Stats is what the metrics listener reads at each scrape.
type Stats interface {
	Usage() room.Usage
	Links() []LinkStats
	// ReplacesJellyfish asks for the metric names of Jellyfish 0.5 as well.
	ReplacesJellyfish() bool
}

// LinkStats counts one distribution link's traffic.
type LinkStats struct {
	Peer                    string // node name
	BytesIn, BytesOut       uint64
	MessagesIn, MessagesOut uint64
}

// New makes the handler of the metrics listener: GET /metrics with what
// stats and further collectors tell; anything else is 404. It needs no token,
// as the original's.
func New(stats Stats, further ...prometheus.Collector) http.Handler {
	registry := prometheus.NewRegistry()
	own := []prometheus.Collector{
		vm(), links(stats.Links),
		Gauge("fishjam_rooms", "Number of rooms currently present in Fishjam", func() float64 { return float64(stats.Usage().Rooms) }),
		Gauge("fjord_forwarded_tracks", "Tracks forwarded to subscribers on this node", func() float64 { return float64(stats.Usage().ForwardedTracks) }),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	}
	for _, c := range append(own, further...) {
		registry.MustRegister(countingPanics{c})
	}
	var gatherer prometheus.Gatherer = registry
	if stats.ReplacesJellyfish() {
		gatherer = withJellyfishNames{registry}
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{}))
	return mux
}

// Gauge is a metric whose value is read at each scrape.
func Gauge(name, help string, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
}

// Counter is the same for a value that only grows.
func Counter[N int64 | int](name, help string, value func() N) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
}

// Collectors are several in one.
type Collectors []prometheus.Collector

// Describe implements prometheus.Collector.
func (c Collectors) Describe(ch chan<- *prometheus.Desc) {
	for _, x := range c {
		x.Describe(ch)
	}
}

// Collect implements prometheus.Collector.
func (c Collectors) Collect(ch chan<- prometheus.Metric) {
	for _, x := range c {
		x.Collect(ch)
	}
}

// emit is one value of a metric with labels.
func emit(ch chan<- prometheus.Metric, desc *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(desc, kind, value, labels...)
}

// links has a series for each distribution link.
type links func() []LinkStats

var (
	linkUp          = prometheus.NewDesc("fjord_link_up", "Distribution links that are up", []string{"peer"}, nil)
	linkBytesIn     = prometheus.NewDesc("fjord_link_received_bytes_total", "Bytes received on a distribution link", []string{"peer"}, nil)
	linkBytesOut    = prometheus.NewDesc("fjord_link_sent_bytes_total", "Bytes sent on a distribution link", []string{"peer"}, nil)
	linkMessagesIn  = prometheus.NewDesc("fjord_link_received_messages_total", "Messages received on a distribution link", []string{"peer"}, nil)
	linkMessagesOut = prometheus.NewDesc("fjord_link_sent_messages_total", "Messages sent on a distribution link", []string{"peer"}, nil)
)

// Describe implements prometheus.Collector.
func (links) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{linkUp, linkBytesIn, linkBytesOut, linkMessagesIn, linkMessagesOut} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (read links) Collect(ch chan<- prometheus.Metric) {
	for _, l := range read() {
		emit(ch, linkUp, prometheus.GaugeValue, 1, l.Peer)
		emit(ch, linkBytesIn, prometheus.CounterValue, float64(l.BytesIn), l.Peer)
		emit(ch, linkBytesOut, prometheus.CounterValue, float64(l.BytesOut), l.Peer)
		emit(ch, linkMessagesIn, prometheus.CounterValue, float64(l.MessagesIn), l.Peer)
		emit(ch, linkMessagesOut, prometheus.CounterValue, float64(l.MessagesOut), l.Peer)
	}
}

// countingPanics logs and counts a collector's panic, which the registry would only turn into the error of a scrape.
type countingPanics struct{ prometheus.Collector }

func (c countingPanics) Collect(ch chan<- prometheus.Metric) {
	if err := run.Try("metrics", func() error { c.Collector.Collect(ch); return nil }); err != nil {
		run.Log(nil, err)
		ch <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
	}
}
