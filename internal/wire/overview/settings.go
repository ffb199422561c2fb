package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// marks has the mark of each cluster-wide setting that the node reports. Its secrets are among them.
func (r Report) marks() map[string]string {
	marks := map[string]string{}
	maps.Copy(marks, r.Settings)
	for _, s := range r.Secrets {
		marks[s.Name] = s.Now
	}
	return marks
}

// differentSettings has a problem for each cluster-wide setting that is not equal on the nodes that report it.
func (c cluster) differentSettings() (list []Problem) {
	nodes := map[string]map[string][]string{} // by variable and mark
	for _, r := range c.reports {
		for name, mark := range r.marks() {
			if nodes[name] == nil {
				nodes[name] = map[string][]string{}
			}
			nodes[name][mark] = append(nodes[name][mark], r.Node.Node)
		}
	}
	for _, r := range c.reports {
		for _, s := range r.Secrets {
			if s.Old != "" { // replaced reports the nodes that a rotation has not reached
				delete(nodes[s.Name], s.Old)
			}
		}
	}
	for name, byMark := range nodes {
		if len(byMark) > 1 {
			list = append(list, c.difference(name, byMark))
		}
	}
	return list
}

func (c cluster) difference(name string, byMark map[string][]string) Problem {
	marks := slices.SortedFunc(maps.Keys(byMark), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(byMark[b]), len(byMark[a])), cmp.Compare(slices.Min(byMark[a]), slices.Min(byMark[b])))
	})
	var groups []string
	value := "one value"
	for _, mark := range marks[:min(len(marks), maxNames)] {
		if mark == "" {
			groups = append(groups, "unset on "+list(byMark[mark]))
			continue
		}
		groups, value = append(groups, value+" on "+list(byMark[mark])), "another"
	}
	if rest := len(marks) - maxNames; rest > 0 {
		groups = append(groups, Count(rest, "more value"))
	}
	fix := "Give all nodes the same value, and restart those that you change."
	if name == "FJ_SECRET_KEY_BASE" || name == "FJ_CLUSTER_SECRET" {
		fix += " If you replace a value that you had set, keep it in " + name + "_OLD, or its links end."
	}
	return Problem{
		Severity: c.severityOfDifference(name), Kind: KindConfiguration, Node: c.reports[0].Node.Node, Setting: name,
		Text: fmt.Sprintf("%s differs between the nodes: %s.", name, strings.Join(groups, "; ")),
		Fix:  fix + " During that rolling restart, use `fjord check --changing=" + name + "`.",
	}
}

// severityOfDifference is a warning for the settings with whose differences a cluster works. Any other
// difference leaves one node open, or makes nodes and receivers refuse each other's tokens and webhooks.
func (c cluster) severityOfDifference(name string) string {
	switch name {
	case "FJ_COMPONENTS_USED", "FJ_ROOM_ROUTING", "FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED", "FJ_DIST_NET_TICKTIME", "FJ_EVENT_RETENTION",
		"FJ_WEBHOOK_URL", "FJ_LIVEKIT_WEBHOOK_URL", "FJ_WEBHOOK_TOPICS", "FJ_WEBHOOK_RETRY_TIME",
		"FJ_LIVEKIT_MAX_PARTICIPANTS", "FJ_LIVEKIT_EMPTY_TIMEOUT", "FJ_RECORDING_RETENTION", "FJ_CALL_LOGO_PATH":
		return SeverityWarning
	case "FJ_SECRET_KEY_BASE":
		if c.reports[0].OwnRoomsOnly { // the node that signs a token is the one that verifies it
			return SeverityWarning
		}
	}
	return SeverityError
}
