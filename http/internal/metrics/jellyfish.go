package metrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// withJellyfishNames repeats Fishjam's metrics, which Jellyfish 0.5 has under another prefix.
type withJellyfishNames struct{ prometheus.Gatherer }

// Gather implements prometheus.Gatherer.
func (g withJellyfishNames) Gather() ([]*dto.MetricFamily, error) {
	families, err := g.Gatherer.Gather()
	for _, f := range families {
		if name, ok := strings.CutPrefix(f.GetName(), "fishjam_"); ok {
			families = append(families, &dto.MetricFamily{Name: new("jellyfish_" + name), Help: f.Help, Type: f.Type, Metric: f.Metric})
		}
	}
	return families, err
}
