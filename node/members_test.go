package node

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node/etf"
)

// Whichever side dials, a connection is visible if neither node is hidden, and makes the nodes
// members if it is visible or both have Mesh.
func TestMembers(t *testing.T) {
	kinds := []struct{ hidden, mesh bool }{{false, false}, {false, true}, {true, false}, {true, true}}
	for _, x := range kinds {
		for _, y := range kinds {
			l := newLab(t)
			a := l.start(t, "a@localhost", func(o *Options) { o.Hidden, o.Mesh = x.hidden, x.mesh })
			b := l.start(t, "b@localhost", func(o *Options) { o.Hidden, o.Mesh = y.hidden, y.mesh })
			events := record(b)
			mustConnect(t, a, b.Name())
			wait.For(t, "b has the event", func() bool { return len(events.all()) == 1 })
			visible := !x.hidden && !y.hidden
			member := visible || x.mesh && y.mesh
			for n, other := range map[*Node]string{a: b.Name(), b: a.Name()} {
				if slices.Contains(n.Nodes(), other) != visible || slices.Contains(n.Members(), other) != member {
					t.Errorf("%+v dials %+v: %s has nodes %v and members %v", x, y, n.Name(), n.Nodes(), n.Members())
				}
			}
			if e := events.all()[0]; e.Member() != member || e.PeerHidden != x.hidden {
				t.Errorf("%+v dials %+v: %+v", x, y, e)
			}
			got, err := a.Call(t.Context(), b.Name(), "erlang", "nodes", atom("members"))
			if (err == nil) != y.mesh || y.mesh && !etf.Equal(got, atoms(b.Members())) {
				t.Errorf("%+v dials %+v: nodes(members) is %v, %v", x, y, got, err)
			}
		}
	}
}
