package span

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

func TestChooseMediaNode(t *testing.T) {
	type weights = map[replica.Node]int
	node := func(name, region string, trunks ...string) candidate {
		return candidate{node: replica.Node(name), Region: region, Trunks: trunks}
	}
	with := func(c candidate, change func(*candidate)) candidate { change(&c); return c }
	cordoned := with(node("a", "near", "b"), func(c *candidate) { c.cordoned = true })
	for name, tt := range map[string]struct {
		all  []candidate
		in   call
		want replica.Node
	}{
		"a cordoned node comes last":     {[]candidate{cordoned, node("b", "far", "a")}, call{"a", weights{"a": 1}}, "b"},
		"the other has no relay link":    {[]candidate{with(cordoned, func(c *candidate) { c.Trunks = nil }), node("b", "far")}, call{"a", weights{"a": 1}}, "a"},
		"none to an owner without peers": {[]candidate{node("a", "far"), node("b", "near")}, call{owner: "a"}, "a"},
		"the other drains": {
			[]candidate{cordoned, with(node("b", "far", "a"), func(c *candidate) { c.Draining = true })}, call{"a", weights{"a": 1}}, "a",
		},
		"the other is starting": {
			[]candidate{cordoned, with(node("b", "near", "a"), func(c *candidate) { c.Starting = true })}, call{"a", weights{"a": 1}}, "a",
		},
		"the owner is cut off from the call": {[]candidate{node("a", "near"), node("b", "far")}, call{"a", weights{"b": 1}}, "b"},
		"the call is in two parts":           {[]candidate{node("a", "near"), node("b", "far")}, call{"a", weights{"a": 1, "b": 2}}, "b"},
		"a third node reaches the call":      {[]candidate{node("b", "near", "c"), node("c", "far", "a", "b")}, call{"a", weights{"a": 1}}, "c"},
		"a call stays away from its owner":   {[]candidate{node("a", "near", "b"), node("b", "near")}, call{"a", weights{"b": 1}}, "b"},
		"the owner has a little more load": {
			[]candidate{with(node("a", "near", "b"), func(c *candidate) { c.Load = 12 }), node("b", "near")}, call{owner: "a"}, "a",
		},
		"many peers negotiate on the owner": {
			[]candidate{with(node("a", "near", "b"), func(c *candidate) { c.Pending = 20 }), node("b", "near")}, call{owner: "a"}, "b",
		},
		"no node reaches the call": {[]candidate{node("b", "near")}, call{"a", weights{"a": 1}}, ""},
	} {
		if got, _ := chooseMediaNode(tt.all, tt.in, "near"); got.node != tt.want {
			t.Errorf("%s: %q, want %q", name, got.node, tt.want)
		}
	}
}

// Sixty rooms of one owner fill between two heartbeats.
func TestBurstOfCallsSpreads(t *testing.T) {
	var recent choices
	now := time.Now()
	for peer := range 180 {
		id := room.ID(fmt.Sprint(peer / 3))
		var all []candidate
		for _, n := range []replica.Node{"a", "b", "c"} {
			all = append(all, candidate{Trunks: []string{"a"}, node: n, chosen: recent.byNode[n], latest: recent.nodeOf(id) == n})
		}
		c, _ := chooseMediaNode(all, call{owner: "a"}, "")
		if peer%3 > 0 && c.node != recent.nodeOf(id) {
			t.Errorf("room %s is split", id)
		}
		recent.add(id, c.node, now)
	}
	for n, peers := range recent.byNode {
		if peers > 78 {
			t.Errorf("%s has %d of 180 peers", n, peers)
		}
	}
	recent.expire(now.Add(choiceMemory))
	if len(recent.queue)+len(recent.byNode)+len(recent.latest) > 0 {
		t.Errorf("choices are left: %+v", recent)
	}
}
