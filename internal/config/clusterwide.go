package config

import (
	"slices"
	"strings"
)

// ClusterWide has the value of each variable that must be equal on all nodes, in a form that does
// not depend on how it was typed. It omits those that are derived from FJ_CLUSTER_SECRET.
func (c Config) ClusterWide() map[string]Secret {
	values := map[string]Secret{}
	for _, v := range Variables() {
		if !v.clusterWide || v.Name != clusterSecretName && c.sources[v.Name] == clusterSecretName && c.Dist.Secret != "" {
			continue
		}
		text := v.show(c)
		if v.compare != nil {
			text = v.compare(c)
		}
		if strings.Contains(v.Type, "separated by") {
			text = strings.Join(slices.Compact(slices.Sorted(slices.Values(list(text)))), " ")
		}
		values[v.Name] = Secret(text)
	}
	return values
}
