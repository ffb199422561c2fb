package overview

import (
	"fmt"
	"testing"
)

func TestSilentAndDrainingNodes(t *testing.T) {
	asked := func(state string, other Sighting) Report {
		r := report("a@h", other)
		r.Node.State, r.Unanswered = state, []string{other.Node}
		return r
	}
	drained := func(name string, sees ...Sighting) Report {
		r := report(name, sees...)
		r.Node.State = NodeDrained
		return r
	}
	busy, shell, fishjam := up("b@h"), up("b@h"), up("b@h")
	busy.Usage, shell.Kind, fishjam.Kind = &Usage{}, KindOther, "fishjam-0.6"
	cordoned := report("a@h", up("b@h"))
	cordoned.Cordons = []string{"a@h"}
	full := report("")
	full.Full = true

	const silent, none = " b@h is connected, but does not respond.", " No node accepts new rooms: "
	for name, c := range map[string]struct {
		reports []Report
		want    string
	}{
		"frozen":            {[]Report{asked(NodeUp, up("b@h"))}, "bad 1 of 2 nodes are up." + silent},
		"frozen Fishjam":    {[]Report{asked(NodeUp, fishjam)}, "bad 1 of 2 nodes are up." + silent},
		"has told its load": {[]Report{asked(NodeUp, busy)}, "good Both nodes are up."},
		"frozen shell":      {[]Report{asked(NodeUp, shell)}, "good The node is up."},
		"frozen and drain":  {[]Report{asked(NodeDraining, up("b@h"))}, "bad 1 of 2 nodes are up." + silent + none + "a@h is draining."},
		"one drained":       {[]Report{drained("a@h", up("b@h")), report("b@h", up("a@h"))}, "good Both nodes are up."},
		"both drained":      {[]Report{drained("a@h", up("b@h")), drained("b@h", up("a@h"))}, "bad Both nodes are up. 1 error." + none + "a@h and b@h are draining."},
		"drain and cordon":  {[]Report{cordoned, drained("b@h", up("a@h"))}, "bad Both nodes are up. 1 error." + none + "b@h is draining, and a@h is cordoned."},
		"full":              {[]Report{full}, "bad The node is up. 1 error." + none + "the server is full."},
		"single server":     {[]Report{drained("")}, "bad The node is up. 1 error." + none + "the server is draining."},
	} {
		view := Merge(c.reports)
		got := fmt.Sprint(view.Verdict.State, " ", view.Verdict.Text)
		for _, p := range view.Problems {
			got += " " + p.Text
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
