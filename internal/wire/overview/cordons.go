package overview

import (
	"cmp"
	"slices"
	"strings"
)

// cordoned reports the cordon as the node that makes the View knows it.
func (c cluster) cordoned(name string) bool { return slices.Contains(c.reports[0].Cordons, name) }

// noNewRooms reports that cordons, drains and limits have left no node for new rooms. A single cordon cannot
// cause that, but the loss of the other nodes or a network partition can.
func (c cluster) noNewRooms() []Problem {
	var cordoned, draining, full []string
	for _, name := range c.names {
		switch n := c.node(name); {
		case n.State == NodeDraining || n.State == NodeDrained:
			draining = append(draining, name)
		case n.State != NodeUp || n.Kind == KindOther:
		case n.Cordoned:
			cordoned = append(cordoned, name)
		case c.told[name] != nil && c.told[name].Full:
			full = append(full, name)
		default:
			return nil
		}
	}

	p := Problem{Severity: SeverityError, Node: c.reports[0].Node.Node}
	var causes []string
	blame := func(names []string, state, kind, fix string) {
		p.Kind, p.Fix = kind, fix
		causes = append(causes, cmp.Or(list(names), "the server")+Verb(len(names), " is ", " are ")+state) // without a cluster it has no name
	}
	if len(draining) > 0 {
		undo := strings.TrimSpace("fjord drain --undo " + c.node(draining[0]).DrainFlags)
		blame(draining, "draining", KindDrain, "Start another node, or run `"+undo+"` on "+cmp.Or(draining[0], "the server")+".")
	}
	if len(cordoned) > 0 {
		blame(cordoned, "cordoned", KindCordon, "Start another node, or run `fjord cordon --undo "+cordoned[0]+"`.")
	}
	if len(full) > 0 {
		blame(full, "full", KindOverload, "Start another node, end unused rooms, or raise FJ_MAX_ROOMS or FJ_MAX_FORWARDED_TRACKS.")
	}
	if len(causes) == 0 {
		return nil
	}

	p.Text = "No node accepts new rooms: " + strings.Join(causes, ", and ") + "."
	return []Problem{p}
}
