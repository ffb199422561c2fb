package server

import (
	"github.com/prometheus/client_golang/prometheus"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/sfu"
)

var clientsSlowed = prometheus.NewDesc("fjord_clients_slowed_total", "Times that a client was slowed because it exceeded a budget", []string{"budget"}, nil)

// budgetMetrics sums the ledgers of the websockets and of the media plane.
type budgetMetrics struct {
	sockets *httpapi.Sockets
	media   *sfu.Engine // may be nil
}

func (budgetMetrics) Describe(ch chan<- *prometheus.Desc) { ch <- clientsSlowed }

func (m budgetMetrics) Collect(ch chan<- prometheus.Metric) {
	counts := map[string]int64{}
	m.sockets.Budgets.AddCounts(counts)
	if m.media != nil {
		m.media.Budgets.AddCounts(counts)
	}
	for name, n := range counts {
		ch <- prometheus.MustNewConstMetric(clientsSlowed, prometheus.CounterValue, float64(n), name)
	}
}
