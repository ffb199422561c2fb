package diagnostics

import (
	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// ObserverWarning is the warning for a node with config.Dist.Observer.
const ObserverWarning = "with FJ_DIST_HIDDEN, this node shares no rooms with any other node: set FJ_DIST_HIDDEN_FROM_BEAM=true to hide it from BEAM nodes only"

// visibilityProblems warns if an application can see this node, or if a media server cannot.
func visibilityProblems(d config.Dist, nodes []cluster.NodeReport) (list []overview.Problem) {
	if d.Enabled && d.Observer() {
		return []overview.Problem{advised(overview.SeverityWarning, overview.KindHidden, ObserverWarning)}
	}
	var applications, fjords, fishjams []string
	for _, n := range nodes {
		switch name := n.PeerStatus.Node; {
		case n.NoServer && !n.Fjord:
			applications = append(applications, name)
		case n.HiddenServer == "fjord":
			fjords = append(fjords, name)
		case n.HiddenServer != "":
			fishjams = append(fishjams, name)
		}
	}
	warn := func(names []string, kind, before, after, fix string) {
		if len(names) > 0 {
			list = append(list, overview.Problem{Severity: overview.SeverityWarning, Kind: kind, Text: before + overview.List(names) + after, Fix: fix})
		}
	}
	warn(applications, overview.KindVisible, "This node is visible to BEAM nodes that are not media servers: ",
		". Libraries that distribute work over Node.list() count it.",
		"Set FJ_DIST_HIDDEN_FROM_BEAM=true on all Fjord nodes, unless they share rooms with Fishjam nodes.")
	warn(fjords, overview.KindHidden, "This hidden node shares no rooms with ", ".",
		"Upgrade those Fjord nodes to this release, and replace FJ_DIST_HIDDEN with FJ_DIST_HIDDEN_FROM_BEAM there.")
	warn(fishjams, overview.KindHidden, "This hidden node shares no rooms with ", ".",
		"Unset FJ_DIST_HIDDEN_FROM_BEAM until Fjord has replaced all Fishjam and Jellyfish nodes.")
	return list
}
