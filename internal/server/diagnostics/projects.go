package diagnostics

import (
	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// projectProblems names the media servers that know no projects, while a project exists. A new project is
// refused beside them, but they can join later.
func projectProblems(hasProjects func() bool, nodes []cluster.NodeReport) []overview.Problem {
	var others []string
	for _, n := range nodes {
		// A node that is still being probed may be a Fjord, which responds as Fishjam does.
		if n.Identified && !n.Fjord {
			others = append(others, n.PeerStatus.Node)
		}
	}
	if len(others) == 0 || hasProjects == nil || !hasProjects() {
		return nil
	}

	return []overview.Problem{{
		Severity: overview.SeverityError, Kind: overview.KindConfiguration,
		Text: "This cluster has projects, and media servers that do not know them: " + overview.List(others) +
			". Those refuse the projects' keys, and get none of their rooms.",
		Fix: "Replace those servers with Fjord, or delete the projects.",
	}}
}
