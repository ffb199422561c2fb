package overview

import (
	"fmt"
	"slices"
	"time"
)

// Secret is one that the nodes of a cluster share, as one of them has it. Marks tell
// secrets apart without telling them.
type Secret struct {
	Name string `json:"name"` // its variable
	Now  string `json:"now"`  // mark of the one in use
	Old  string `json:"old"`  // mark of the one that it replaces; "" when none is accepted beside it
	// Used and By say when a client used the old one last, and from where.
	Used *time.Time `json:"used"`
	By   string     `json:"by"`
	// Needed says that what was made with the old one is still valid.
	Needed bool `json:"needed"`
	// Signs says that a signing key is derived from the API token or the cookie.
	Signs bool `json:"signs,omitempty"`
}

// holder is a node with a secret that is being replaced.
type holder struct {
	node string
	Secret
}

// replaced tells of secrets that are being replaced: who lacks the new one, and when the
// old one can go.
func (c cluster) replaced() (list []Problem) {
	byName := map[string][]holder{}
	var names []string
	for _, r := range c.reports {
		for _, s := range r.Secrets {
			if s.Old != "" {
				byName[s.Name] = append(byName[s.Name], holder{r.Node.Node, s})
				names = append(names, s.Name)
			}
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		list = append(list, c.replacement(name, byName[name])...)
	}
	return list
}

// replacement is what to do next about one secret.
func (c cluster) replacement(name string, holders []holder) []Problem {
	p := Problem{Severity: SeverityWarning, Kind: KindOldSecret, Node: holders[0].node}
	if behind := c.using(name, holders); len(behind) > 0 {
		p.Text = fmt.Sprintf("%s still %s the old %s.", list(behind), Verb(len(behind), "uses", "use"), name)
		p.Fix = fmt.Sprintf("Start %s again with the new one, and the old one in %s_OLD.", Verb(len(behind), "it", "them"), name)
		return []Problem{p}
	}
	var with []string
	for _, h := range holders {
		switch {
		case h.Used != nil:
			p.Text, p.Since = fmt.Sprintf("A client at %s has used the old %s.", h.By, name), h.Used
			p.Fix = "Give it the new one."
			return []Problem{p}
		case h.Needed:
			return nil
		}
		if h.node != "" {
			with = append(with, h.node)
		}
	}
	unset := "Unset " + name + "_OLD"
	if len(with) > 0 {
		unset += " on " + list(with)
	}
	p.Text, p.Fix = fmt.Sprintf("The old %s isn't used any more, and still accepted.", name), unset+"."
	if name == "FJ_SECRET_KEY_BASE" || name == "FJ_CLUSTER_SECRET" || slices.ContainsFunc(holders, func(h holder) bool { return h.Signs }) {
		p.Text = fmt.Sprintf("The old %s is still accepted.", name) // no node knows which links exist
		p.Fix = unset + " once you no longer need the invitations and stream keys from before the rotation, which then stop working."
	}
	return []Problem{p}
}

// using are the nodes that have a replaced secret as their own.
func (c cluster) using(name string, holders []holder) (nodes []string) {
	for _, r := range c.reports {
		for _, s := range r.Secrets {
			if s.Name == name && slices.ContainsFunc(holders, func(h holder) bool { return h.Old == s.Now }) {
				nodes = append(nodes, r.Node.Node)
			}
		}
	}
	return nodes
}
