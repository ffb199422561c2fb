package overview

import (
	"cmp"
	"slices"
	"strings"
)

// problems are those that the nodes report of themselves and those that show only when all
// reports lie side by side, worst first.
func (c cluster) problems() []Problem {
	all := []Problem{}
	for _, r := range c.reports {
		for _, p := range r.Problems {
			p.Node = r.Node.Node
			all = append(all, p)
		}
		all = append(all, c.blockedTrunks(r)...)
		all = append(all, laggingPaths(r)...)
	}
	for _, name := range c.names {
		all = append(all, c.reach(name)...)
	}
	all = append(append(all, c.noNewRooms()...), c.differentSettings()...)
	all = append(all, c.silenceProblems()...)
	all = append(all, c.stopProblems()...)
	all = append(all, c.backlogProblems()...)
	return sorted(once(append(append(all, c.fewer()...), c.replaced()...)))
}

// blockedTrunks are those that fail between nodes that are linked.
func (c cluster) blockedTrunks(r Report) (list []Problem) {
	for _, t := range r.Trunks {
		if t.Blocked && slices.Contains(c.linked(t.To, ""), t.From) {
			list = append(list, Problem{
				Severity: SeverityError, Kind: KindLink, Node: t.From, About: t.To,
				Text: t.From + " can't share rooms with " + t.To + ": " + t.Reason + ".", Fix: trunkFix(t),
			})
		}
	}
	return list
}

// trunkFix reads the reason, which lists the addresses of each end in brackets,
// the bound one first.
func trunkFix(t Trunk) string {
	if strings.Contains(t.Reason, " [127.") || strings.Contains(t.Reason, " [[::1]") {
		return "Other machines cannot reach a media port on loopback. On each such node, set FJ_DOMAIN, " +
			"or set FJ_WEBRTC_TURN_LISTEN_IP=0.0.0.0 and FJ_WEBRTC_TURN_IP to its address."
	}
	return "Let UDP pass between the media ports of the two."
}

// reach is what is wrong with the links to one node.
func (c cluster) reach(name string) (list []Problem) {
	if c.state(name) == NodeLeft {
		return nil
	}
	if len(c.losers(name)) > 0 && c.state(name) != NodeUp {
		s, _ := c.telling(name)
		return []Problem{unreachable(s)}
	}
	for _, s := range c.seen[name] {
		switch {
		case s.State == LinkUp && s.Reason != "":
			list = append(list, oneWay(s))
		case s.State != LinkUp && (s.Missing || s.Gone && c.state(name) == NodeUp):
			list = append(list, c.apart(s))
		}
	}
	return list
}

// unreachable is a node that nobody is linked with.
func unreachable(s sight) Problem {
	why := causeOf(s.Sighting, s.from)
	text := s.Node + " can't be reached: " + why.why
	if why.kind == KindMissingNode {
		text = s.Node + " is down: " + why.why
	}
	return problem(SeverityError, why.kind, s, text, why.fix)
}

// apart is a node that one node has lost and others see.
func (c cluster) apart(s sight) Problem {
	why := causeOf(s.Sighting, s.from)
	kind := why.kind
	if kind == KindMissingNode {
		kind = KindLink // it runs
	}
	text := s.from + " has no link with " + s.Node + ": " + why.why
	if others := c.linked(s.Node, s.from); len(others) > 0 {
		text = s.from + " has no link with " + s.Node + ", though " + list(others) + Verb(len(others), " has", " have") + " one: " + why.why
	}
	return problem(SeverityError, kind, s, text, why.fixFor(s.from))
}

// oneWay is a link that would not come back by itself if the other node did not dial.
// Only a failed TCP connect shows a blocked port: a later step may time out because the node is slow.
func oneWay(s sight) Problem {
	severity := SeverityWarning
	if s.At != "" {
		severity = SeverityError
	}

	why := causeOf(s.Sighting, s.from)
	return problem(severity, KindOneWay, s,
		s.from+" can't connect to "+s.Node+", though "+s.Node+" can connect to "+s.from+": "+why.why,
		why.fixFor(s.from))
}

func problem(severity, kind string, s sight, text, fix string) Problem {
	return Problem{Severity: severity, Kind: kind, Node: s.from, About: s.Node, Text: text + ".", Fix: fix + ".", Since: s.Since}
}

// linked are the nodes that are linked with a node, but for one.
func (c cluster) linked(name, except string) (names []string) {
	for _, s := range c.seen[name] {
		if s.State == LinkUp && s.from != except {
			names = append(names, s.from)
		}
	}
	return names
}

// lost are the media servers that somebody misses and nobody is linked with.
func (c cluster) lost() (names []string) {
	for _, name := range c.names {
		if state := c.state(name); state != NodeLeft && state != NodeUp && len(c.losers(name)) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// unnamed counts the media servers that should be there and of which no name is known.
func (c cluster) unnamed() int {
	there := len(c.lost())
	for _, name := range c.names {
		if c.state(name) == NodeUp && c.node(name).Kind != KindOther {
			there++
		}
	}
	expected := 0
	for _, r := range c.reports {
		expected = max(expected, r.Expected)
	}
	return max(0, expected-there)
}

// fewer says that nodes are missing of which no name is known.
func (c cluster) fewer() []Problem {
	n := c.unnamed()
	if n == 0 {
		return nil
	}
	return []Problem{{
		Severity: SeverityError, Kind: KindMissingNode, Node: c.reports[0].Node.Node,
		Text: Count(n, "more node") + Verb(n, " is", " are") + " expected (FJ_DIST_EXPECTED_NODES).",
		Fix:  "Start the missing nodes, or set FJ_DIST_EXPECTED_NODES to the number of nodes that there should be.",
	}}
}

// once drops what two nodes say of each other in the same words, or both as a wrong cookie.
func once(all []Problem) []Problem {
	type pair struct{ kind, a, b string }
	known := map[pair]bool{}
	return slices.DeleteFunc(all, func(p Problem) bool {
		if p.About == "" || p.Kind == KindOneWay {
			return false
		}
		key := pair{p.Kind, min(p.Node, p.About), max(p.Node, p.About)}
		defer func() { known[key] = true }()
		return known[key]
	})
}

// sorted puts the worst first, and of one kind those that last longest.
func sorted(all []Problem) []Problem {
	slices.SortStableFunc(all, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(severityRank(a.Severity), severityRank(b.Severity)), cmp.Compare(kindRank(a.Kind), kindRank(b.Kind)),
			bySince(a, b), cmp.Compare(a.Node, b.Node), cmp.Compare(a.About, b.About), cmp.Compare(a.Text, b.Text))
	})
	return all
}

func severityRank(severity string) int {
	if severity == SeverityError {
		return 0
	}
	return 1
}

// kindRank is the place of a kind among those of one severity: what costs users most comes
// first, words of later releases last.
func kindRank(kind string) int {
	order := []string{
		KindMissingNode, KindSilent, KindLink, KindCookie, KindCordon, KindDrain, KindNoMedia, KindExampleSecret, KindDisk, KindCertificate, KindNameServer, KindOverload,
		KindWebhook, KindReplication, KindOneWay, KindBadLine, KindOldSecret, KindConfiguration,
	}
	if i := slices.Index(order, kind); i >= 0 {
		return i
	}
	return len(order)
}

func bySince(a, b Problem) int {
	switch {
	case a.Since == nil && b.Since == nil:
		return 0
	case a.Since == nil:
		return 1
	case b.Since == nil:
		return -1
	}
	return a.Since.Compare(*b.Since)
}
