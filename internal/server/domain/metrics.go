package domain

import "github.com/prometheus/client_golang/prometheus"

// Collectors are the metrics of the certificate. A nil Manager reports no failures and no
// expiry, so that one alert rule fits all nodes.
func (m *Manager) Collectors() []prometheus.Collector {
	locked := func(read func() float64) func() float64 {
		return func() float64 {
			if m == nil {
				return 0
			}
			m.mu.Lock()
			defer m.mu.Unlock()
			return read()
		}
	}
	list := []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "fjord_certificate_renewal_failing", Help: "1 while the last attempt to obtain, renew or store the certificate has failed",
		}, locked(func() float64 {
			if m.fault == nil {
				return 0
			}
			return 1
		})),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "fjord_certificate_renewal_failures_total", Help: "Failed attempts to obtain, renew or store the certificate",
		}, locked(func() float64 { return float64(m.failures) })),
	}
	if m == nil {
		return list
	}
	return append(list, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "fjord_certificate_expiry_timestamp_seconds", Help: "When the certificate for FJ_DOMAIN expires; 0 while there is none",
	}, locked(func() float64 {
		if m.current == nil {
			return 0
		}
		return float64(m.current.Leaf.NotAfter.Unix())
	})))
}
