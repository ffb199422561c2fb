package overview

import (
	"cmp"
	"slices"
	"time"
)

// Merge makes the View of what the nodes have reported. The first report is that of the node
// that makes it.
func Merge(reports []Report) View {
	c := gather(reports)
	v := View{Problems: c.problems(), Nodes: c.nodes(), Links: c.links(), Backlogs: c.backlogs(), Limits: limits}
	for _, r := range reports {
		v.Trunks = append(v.Trunks, r.Trunks...)
		v.Paths = append(v.Paths, r.Paths...)
	}

	stopped := c.stopped() // the unnamed ones include them, if enough nodes are expected
	v.Verdict = verdict(v.Nodes, v.Problems, len(c.lost())+len(c.silentNodes())+max(c.unnamed(), len(stopped)))
	if len(stopped) > 0 {
		v.Verdict.Text += " " + list(stopped) + Verb(len(stopped), " has", " have") + " stopped."
	}
	return v
}

// cluster is all reports, by node, and what they say of each node.
type cluster struct {
	reports []Report
	names   []string // of all nodes but hidden ones, sorted
	told    map[string]*Report
	seen    map[string][]sight // by the node that is seen
}

// sight is a sighting with the node that has it.
type sight struct {
	Sighting
	from string
}

func gather(reports []Report) cluster {
	c := cluster{told: map[string]*Report{}, seen: map[string][]sight{}}
	for _, r := range reports {
		if c.told[r.Node.Node] != nil {
			continue // two answers of one node
		}
		c.reports = append(c.reports, r)
		c.told[r.Node.Node] = &r
		c.names = append(c.names, r.Node.Node)
		for _, s := range r.Sees {
			if s.Hidden || s.Node == r.Node.Node {
				continue
			}
			c.seen[s.Node] = append(c.seen[s.Node], sight{s, r.Node.Node})
			c.names = append(c.names, s.Node)
		}
	}
	if len(reports) > 0 {
		c.names = append(c.names, reports[0].Cordons...) // a cordon outlives the memory of its node
	}
	slices.Sort(c.names)
	c.names = slices.Compact(c.names)
	return c
}

// nodes lists all nodes: those that are down first, then by name.
func (c cluster) nodes() []Node {
	list := make([]Node, 0, len(c.names))
	for _, name := range c.names {
		n := c.node(name)
		n.Here = name == c.reports[0].Node.Node
		list = append(list, n)
	}
	slices.SortStableFunc(list, func(a, b Node) int { return cmp.Compare(stateRank(a.State), stateRank(b.State)) })
	return list
}

func stateRank(state string) int {
	return slices.Index([]string{NodeDown, NodeSilent, NodeUnknown, NodeDraining, NodeDrained, NodeUp, NodeLeft, NodeGone}, state)
}

// node is what is known of one: what it says itself, or else what the others say.
func (c cluster) node(name string) Node {
	n := Node{Node: name, Kind: "unknown", State: c.state(name)}
	for _, s := range c.seen[name] {
		n.Kind, n.Release, n.Address = known(n.Kind, s.Kind), cmp.Or(n.Release, s.Release), cmp.Or(n.Address, s.Address)
		if u := s.Usage; u != nil && n.Rooms == nil {
			n.Rooms, n.ForwardedTracks = &u.Rooms, &u.ForwardedTracks
		}
		if (s.State == LinkUp) == (n.State == NodeUp) {
			n.Since = earlier(n.Since, s.Since)
		}
	}
	if r := c.told[name]; r != nil && !r.NamesOnly {
		n = r.Node
	}
	if c.silent(name) {
		n.State, n.Since = NodeSilent, nil // the age of its link says nothing about its silence
	}
	n.Detail, n.Cordoned = c.detail(name, n), c.cordoned(name)
	return n
}

// state is that of a node that has not reported.
func (c cluster) state(name string) string {
	state := NodeUnknown
	for _, s := range c.seen[name] {
		switch {
		case s.State == LinkUp:
			return NodeUp
		case s.Left:
			state = NodeLeft
		case s.State == LinkDown && state == NodeUnknown, s.Missing && s.Reason != "" && state == NodeUnknown:
			state = NodeDown
		}
	}
	if c.told[name] != nil {
		return NodeUp
	}
	if state != NodeLeft && len(c.losers(name)) == 0 && slices.ContainsFunc(c.seen[name], func(s sight) bool { return s.Gone }) {
		return NodeGone
	}
	return state
}

// detail says why a node is down, or who has no link with it.
func (c cluster) detail(name string, n Node) string {
	switch n.State {
	case NodeLeft, NodeGone, NodeUnknown:
		return ""
	case NodeDown:
		if s, ok := c.telling(name); ok {
			return causeOf(s.Sighting, s.from).why
		}
		return ""
	}
	if lost := c.losers(name); len(lost) > 0 {
		return "not linked with " + list(lost)
	}
	return n.Detail
}

// telling is the sighting that says most about why a node is not linked.
func (c cluster) telling(name string) (best sight, ok bool) {
	weight := -1
	for _, s := range c.seen[name] {
		if w := causeOf(s.Sighting, s.from).weight; s.State != LinkUp && !s.Left && w > weight {
			best, weight, ok = s, w, true
		}
	}
	return best, ok
}

// losers are the nodes that should be linked with a node and are not.
func (c cluster) losers(name string) (names []string) {
	for _, s := range c.seen[name] {
		if s.Missing && s.State != LinkUp {
			names = append(names, s.from)
		}
	}
	return names
}

// links are all sightings, and the nodes that a BEAM node does not have among its own.
func (c cluster) links() []Link {
	all := []Link{}
	for _, name := range c.names {
		for _, s := range c.seen[name] {
			all = append(all, Link{From: s.from, To: name, State: s.State, Reason: s.Reason, Detail: s.Detail})
		}
	}
	for _, r := range c.reports {
		for _, name := range c.names {
			unseen := !slices.ContainsFunc(c.seen[name], func(s sight) bool { return s.from == r.Node.Node })
			if r.NamesOnly && unseen && name != r.Node.Node {
				all = append(all, Link{From: r.Node.Node, To: name, State: LinkDown})
			}
		}
	}
	slices.SortFunc(all, func(a, b Link) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) })
	return all
}

// known keeps a kind that says something.
func known(kinds ...string) string {
	for _, kind := range kinds {
		if kind != "" && kind != "unknown" {
			return kind
		}
	}
	return "unknown"
}

func earlier(a, b *time.Time) *time.Time {
	if a == nil || b != nil && b.Before(*a) {
		return b
	}
	return a
}
