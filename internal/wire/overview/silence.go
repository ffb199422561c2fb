package overview

import "slices"

// silent reports whether a media server is connected to the node that makes the View, and has responded to
// none of its requests. A frozen node keeps its connections until their tick time has passed.
func (c cluster) silent(name string) bool {
	own := c.reports[0]
	if !slices.Contains(own.Unanswered, name) {
		return false
	}

	return slices.ContainsFunc(own.Sees, func(s Sighting) bool {
		isServer := known(s.Kind) != "unknown" && s.Kind != KindOther
		return s.Node == name && s.State == LinkUp && isServer && s.Usage == nil
	})
}

func (c cluster) silentNodes() []string {
	return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return !c.silent(name) })
}

func (c cluster) silenceProblems() (all []Problem) {
	for _, name := range c.silentNodes() {
		all = append(all, Problem{
			Severity: SeverityError, Kind: KindSilent, Node: c.reports[0].Node.Node, About: name,
			Text: name + " is connected, but does not respond.",
			Fix:  "Check whether its machine is paused, overloaded or cut off from the network. If it stays silent, restart it.",
		})
	}
	return all
}
