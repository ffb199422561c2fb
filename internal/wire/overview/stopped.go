package overview

import "slices"

// stopped are the nodes that have shut down gracefully, and will return with their disks.
func (c cluster) stopped() []string {
	return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool {
		willReturn := slices.ContainsFunc(c.seen[name], func(s sight) bool { return s.Stopped })
		return !willReturn || c.state(name) != NodeLeft || c.told[name] != nil
	})
}

// stopProblems are only warnings, because each rolling restart has them.
func (c cluster) stopProblems() (all []Problem) {
	for _, name := range c.stopped() {
		all = append(all, Problem{
			Severity: SeverityWarning, Kind: KindMissingNode, Node: c.reports[0].Node.Node, About: name, Since: c.node(name).Since,
			Text: name + " has stopped. Until it starts, its recordings and stored streams are unavailable, and so are any rooms that only it has.",
			Fix:  "Start it again. If it will not return, run: fjord forget " + name,
		})
	}

	for _, name := range c.onlyRemembered() {
		all = append(all, Problem{
			Severity: SeverityWarning, Kind: KindMissingNode, Node: c.reports[0].Node.Node, About: name, Since: c.node(name).Since,
			Text: name + " belongs to the cluster, but is not connected. Until it returns, usage may lack its minutes, and it does not learn of revoked keys.",
			Fix:  "Start it again. If it will not return, run: fjord forget " + name,
		})
	}
	return all
}

// onlyRemembered are the expected nodes that no other problem names, because no discovery does.
func (c cluster) onlyRemembered() []string {
	stopped := c.stopped()
	return slices.DeleteFunc(slices.Clone(c.names), func(name string) bool {
		isExpected := slices.ContainsFunc(c.seen[name], func(s sight) bool { return s.Expected })
		isNamed := slices.Contains(stopped, name) || slices.ContainsFunc(c.seen[name], func(s sight) bool { return s.Missing })
		return !isExpected || isNamed || c.state(name) == NodeUp
	})
}
