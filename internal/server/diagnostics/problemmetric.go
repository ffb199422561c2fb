package diagnostics

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	// problemsAge is how old the list may be before a scrape refreshes it. That asks every node.
	problemsAge = 30 * time.Second
	// problemsWait is how long such a scrape waits for it, before it gets the earlier list.
	problemsWait = time.Second
	// problemsLimit bounds the making.
	problemsLimit = 20 * time.Second
)

var problemsDesc = prometheus.NewDesc("fjord_problems", "Problems of the cluster that fjord check prints on this node", []string{"kind", "severity"}, nil)

// problemMetric does no work on a node that is not scraped.
type problemMetric struct {
	list  func(context.Context) []overview.Problem
	group *run.Group

	mu     sync.Mutex
	begun  time.Time
	counts map[[2]string]float64
}

// ProblemMetric is the collector of fjord_problems.
func (s *Reporter) ProblemMetric(group *run.Group) prometheus.Collector {
	return &problemMetric{list: func(ctx context.Context) []overview.Problem { return overviews{s}.Overview(ctx).Problems }, group: group}
}

// Describe implements prometheus.Collector.
func (*problemMetric) Describe(ch chan<- *prometheus.Desc) { ch <- problemsDesc }

// Collect implements prometheus.Collector.
func (m *problemMetric) Collect(ch chan<- prometheus.Metric) {
	if m.isDue() {
		done := make(chan struct{})
		m.group.GoOwned("problems", nil, func(ctx context.Context) error {
			defer close(done)
			m.refresh(ctx)
			return nil
		})

		select {
		case <-done:
		case <-time.After(problemsWait):
		}
	}

	for labels, n := range m.latest() {
		ch <- prometheus.MustNewConstMetric(problemsDesc, prometheus.GaugeValue, n, labels[:]...)
	}
}

func (m *problemMetric) isDue() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	isDue := time.Since(m.begun) >= problemsAge
	if isDue {
		m.begun = time.Now()
	}
	return isDue
}

func (m *problemMetric) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, problemsLimit)
	defer cancel()

	// One kind always has its series, so that a healthy cluster differs from one that is not scraped.
	counts := map[[2]string]float64{{overview.KindConfiguration, overview.SeverityError}: 0, {overview.KindConfiguration, overview.SeverityWarning}: 0}
	for _, p := range m.list(ctx) {
		if p.CausedByRooms() { // one customer must not be able to page the operator
			p.Severity = overview.SeverityWarning
		}
		counts[[2]string{p.Kind, p.Severity}]++
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.counts = counts
}

func (m *problemMetric) latest() map[[2]string]float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts
}
