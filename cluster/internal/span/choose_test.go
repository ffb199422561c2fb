package span

import "testing"

func TestCordonedNodeGetsPeersLast(t *testing.T) {
	trunks := beat{Trunks: []string{"a@h"}, Region: "far"}
	draining := trunks
	draining.Draining = true
	cordoned := candidate{node: "a@h", beat: beat{Region: "near", Trunks: []string{"a@h"}}, inRoom: true, home: true, cordoned: true}
	for name, tt := range map[string]struct {
		other beat
		want  string
	}{
		"another node can take the peer": {trunks, "b@h"},
		"the other node has no trunk":    {beat{}, "a@h"},
		"the other node drains":          {draining, "a@h"},
	} {
		if got, ok := chooseSeat([]candidate{cordoned, {node: "b@h", beat: tt.other}}, "near"); !ok || string(got.node) != tt.want {
			t.Errorf("%s: %q, want %q", name, got.node, tt.want)
		}
	}
}
