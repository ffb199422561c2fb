package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/base/unexported"
	"github.com/fjord-media/fjord/internal/rules/budget"
)

var clientsSlowed = prometheus.NewDesc("fjord_clients_slowed_total", "Times that a client was slowed because it exceeded a budget", []string{"budget"}, nil)

// budgetMetrics sums the ledgers of the websockets and of the media plane.
type budgetMetrics struct{ f *frontend }

func (budgetMetrics) Describe(ch chan<- *prometheus.Desc) { ch <- clientsSlowed }

func (m budgetMetrics) Collect(ch chan<- prometheus.Metric) {
	counts := map[string]int64{}
	unexported.Of[*budget.Ledger](m.f.sockets).AddCounts(counts)
	if m.f.media != nil {
		unexported.Of[*budget.Ledger](m.f.media).AddCounts(counts)
	}
	for name, n := range counts {
		ch <- prometheus.MustNewConstMetric(clientsSlowed, prometheus.CounterValue, float64(n), name)
	}
}
