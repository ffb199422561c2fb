package diagnostics

import (
	"context"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// discoveryProblems are the names for which DNS has no node, not even this one. Nothing else shows
// such a fault: discovery that lists no node misses none.
func discoveryProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	if s.in.EmptyQueries == nil {
		return nil
	}

	for _, name := range s.in.EmptyQueries() {
		setting := querySetting(s.in.Config, name)
		list = append(list, overview.Problem{
			Severity: overview.SeverityError, Kind: overview.KindNameServer, Setting: setting,
			Text: "DNS has no address for " + name + ", so this node finds no other there.",
			Fix:  "Correct " + setting + " and restart the node, or register the nodes under that name.",
		})
	}
	return list
}

// querySetting is the variable from which a query comes.
func querySetting(cfg config.Config, name string) string {
	switch d := cfg.Dist; {
	case d.Uses(config.StrategyKubernetes) && name == d.Kubernetes.Query():
		return "FJ_DIST_KUBERNETES_SERVICE"
	case len(d.Servers) > 0:
		return "FJ_CLUSTER_SERVERS"
	}
	return "FJ_DIST_QUERY"
}
