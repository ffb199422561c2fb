package overview

import "slices"

// cordoned reports the cordon as the node that makes the View knows it.
func (c cluster) cordoned(name string) bool { return slices.Contains(c.reports[0].Cordons, name) }

// allCordoned reports that cordons have left no node for new rooms. A single cordon cannot cause
// that, but the loss of the other nodes or a network partition can.
func (c cluster) allCordoned() []Problem {
	var cordoned []string
	for _, name := range c.names {
		switch n := c.node(name); {
		case n.State != NodeUp || n.Kind == KindOther:
		case !n.Cordoned:
			return nil
		default:
			cordoned = append(cordoned, name)
		}
	}
	if len(cordoned) == 0 {
		return nil
	}
	return []Problem{{
		Severity: SeverityError, Kind: KindCordon, Node: c.reports[0].Node.Node,
		Text: "No node accepts new rooms: " + list(cordoned) + Verb(len(cordoned), " is", " are") + " cordoned.",
		Fix:  "Start another node, or run `fjord cordon --undo " + cordoned[0] + "`.",
	}}
}
