package overview

import (
	"fmt"
	"strings"
	"testing"
)

func TestCordonedAndGoneNodes(t *testing.T) {
	gone := down("b@h", "epmd_timeout", "")
	gone.Missing, gone.Gone = false, true
	with := func(r Report, expected int, cordons ...string) Report {
		r.Expected, r.Cordons = expected, cordons
		return r
	}
	for want, reports := range map[string][]Report{
		"good: a@h up, b@h up cordoned":      {with(report("a@h", up("b@h")), 0, "b@h")},
		"good: x@h unknown cordoned, a@h up": {with(report("a@h"), 0, "x@h")},
		"bad cordon: a@h up cordoned":        {with(report("a@h"), 0, "a@h")},
		"good: a@h up, b@h gone":             {report("a@h", gone)},
		"bad missing_node: a@h up, b@h gone": {with(report("a@h", gone), 2)},
		"bad link: a@h up, b@h up, c@h up":   {report("a@h", gone, up("c@h")), report("c@h", up("a@h"), up("b@h"))},
		"bad link: b@h down, a@h up, c@h up": {report("a@h", gone, up("c@h")), report("c@h", up("a@h"), down("b@h", "epmd_timeout", ""))},
	} {
		view := Merge(reports)
		got := view.Verdict.State
		for _, p := range view.Problems {
			got += " " + p.Kind
		}
		var nodes []string
		for _, n := range view.Nodes {
			nodes = append(nodes, fmt.Sprint(n.Node, " ", n.State, map[bool]string{true: " cordoned"}[n.Cordoned]))
		}
		if got += ": " + strings.Join(nodes, ", "); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
