package telephony

import (
	"github.com/prometheus/client_golang/prometheus"
)

// refused is the result of an incoming call that got no line.
const refused = "refused"

func newResults() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "fjord_sip_calls_total", Help: "Calls of trunks that have ended, by the reason of their end, or refused",
	}, []string{"direction", "result"})
}

func gauge(name, help string, value func() int) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
}

// Collectors are the metrics of the node's calls.
func (s *Service) Collectors() []prometheus.Collector {
	return []prometheus.Collector{
		s.results,
		gauge("fjord_sip_lines", "Phone calls that the node's ports allow", s.options.Agent.Lines),
		gauge("fjord_sip_lines_busy", "Phone calls that have ports", s.options.Agent.Busy),
		gauge("fjord_sip_registrations", "Accounts of trunks that this node has registered", func() int {
			return s.registrar.count(func(b *binding) bool { return b.Registered() })
		}),
		gauge("fjord_sip_registrations_failing", "Accounts of trunks that this node is trying to register", func() int {
			return s.registrar.count(func(b *binding) bool { return !b.Registered() })
		}),
	}
}
