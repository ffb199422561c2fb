package roster

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// testNode reaches the nodes of running. Of all others in its roster, discovery knows only what known says.
type testNode struct {
	nodes.Cluster
	*Roster
	name    string
	running []*testNode
	known   []Absentee
}

func start(t *testing.T, name string, o Options) *testNode {
	t.Helper()
	n := &testNode{name: name}
	o.Nodes, o.CatchUp, o.Absent, o.Explored = n, &nodes.CatchUp{}, n.absent, func() bool { return true }
	r, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	n.Roster = r
	return n
}

func (n *testNode) Self() nodes.Run          { return nodes.Run{Node: n.name} }
func (n *testNode) Expected() []nodes.Member { return n.Roster.Expected() }

func (n *testNode) Others() (runs []nodes.Run) {
	for _, o := range n.running {
		runs = append(runs, o.Self())
	}
	return runs
}

func (n *testNode) Ask(ctx context.Context, node, _ string, args []byte) ([]byte, error) {
	i := slices.IndexFunc(n.running, func(o *testNode) bool { return o.name == node })
	return n.running[i].Serve(ctx, args)
}

func (n *testNode) absent() []Absentee {
	list := slices.Clone(n.known)
	for _, name := range n.Names() {
		isKnown := slices.ContainsFunc(list, func(a Absentee) bool { return a.Node == name })
		if !isKnown && !slices.Contains(n.Others(), nodes.Run{Node: name}) {
			list = append(list, Absentee{Node: name})
		}
	}
	return list
}

func (n *testNode) meets(t *testing.T, others ...*testNode) {
	t.Helper()
	n.running = others
	for _, o := range slices.Concat(others, others) { // the second round carries a correction
		if err := n.exchange(t.Context(), o.Self()); err != nil {
			t.Fatal(err)
		}
	}
}

func (n *testNode) expect(t *testing.T, when, want string) {
	t.Helper()
	n.review()
	var names []string
	for _, m := range n.Expected() {
		names = append(names, m.Node+map[bool]string{true: "?"}[m.Unmet])
	}
	slices.Sort(names)
	if got := fmt.Sprint(names); got != want {
		t.Errorf("%s, %s expects %s, want %s", when, n.name, got, want)
	}
}

func openStore(t *testing.T) *statestore.Store {
	t.Helper()
	store, err := statestore.Open(statestore.Options{Base: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close(context.WithoutCancel(t.Context())) })
	return store
}

func TestNodeStaysExpectedUntilItIsForgotten(t *testing.T) {
	disk := openStore(t)
	a, b, stale := start(t, "a", Options{Store: disk}), start(t, "b", Options{}), start(t, "stale", Options{})
	a.meets(t, b, stale, start(t, "pod", Options{Ephemeral: true}))

	a = start(t, "a", Options{Store: disk})
	a.expect(t, "after its restart", "[b stale]")
	c := start(t, "c", Options{})
	c.meets(t, a)
	c.expect(t, "as a new node", "[a b stale]")

	c.Forget("b")
	a.meets(t, c, stale)
	a.expect(t, "after the return of a node that has missed that", "[c stale]")
	a.meets(t, b)
	a.expect(t, "after the return of the forgotten one", "[b c stale]")

	a.known = []Absentee{{Node: "b", Removed: true}}
	a.expect(t, "after a removal", "[c stale]")
	a.known = nil
	a.expect(t, "when that is no longer known", "[c stale]")
}

func TestDiskMayReturnUnderAnotherNameOrNotAtAll(t *testing.T) {
	disk := openStore(t)
	a := start(t, "a", Options{})
	a.meets(t, start(t, "b", Options{Store: disk}))
	a.meets(t, start(t, "renamed", Options{Store: disk}))
	a.expect(t, "after the change of the name", "[renamed]")

	a.meets(t, start(t, "renamed", Options{Store: disk, Ephemeral: true}))
	a.expect(t, "after FJ_RESTART_IN_PLACE=false", "[]")
}

func TestNodesWithoutAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := start(t, "a", Options{})
		a.known = []Absentee{
			{Node: "listed", Awaited: true}, {Node: "rumour"}, {Node: "app", Awaited: true, Met: true},
			{Node: "release", Awaited: true, Met: true, Fjord: true, Since: time.Now()}, {Node: "delisted", Met: true, Fjord: true},
		}
		a.expect(t, "with an empty disk", "[listed? release]")
		a.meets(t, start(t, "b", Options{}))
		a.expect(t, "after it has met a node", "[b release]")
		a.Forget("release")
		a.expect(t, "after fjord forget", "[b]")

		alone := start(t, "alone", Options{})
		alone.known = []Absentee{{Node: "app", Awaited: true, Met: true}}
		alone.expect(t, "beside an application", "[]")
		alone.known[0].Met = false
		alone.expect(t, "after a start without it", "[]")
	})
}

func TestNewcomerReplacesOneDelistedNode(t *testing.T) {
	for _, c := range []struct {
		name          string
		lost          Absentee
		newcomerAfter time.Duration // the start of the cluster; the loss is after an hour
		want          string
	}{
		{"a crash", Absentee{Delisted: true}, 61 * time.Minute, "[c new]"},
		{"a node that DNS lists", Absentee{}, 61 * time.Minute, "[b c new]"},
		{"a crash after the cluster has grown", Absentee{Delisted: true}, 59 * time.Minute, "[b c new]"},
		{"a rollout", Absentee{Delisted: true, Left: true}, 59 * time.Minute, "[c new]"},
		{"a stop long after the cluster has grown", Absentee{Delisted: true, Left: true}, 30 * time.Minute, "[b c new]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := start(t, "a", Options{})
			a.meets(t, start(t, "b", Options{}), start(t, "c", Options{}))
			for _, name := range []string{"b", "c"} {
				c.lost.Node, c.lost.Since = name, time.Now().Add(time.Hour)
				a.known = append(a.known, c.lost)
			}

			time.Sleep(c.newcomerAfter)
			a.meets(t, start(t, "new", Options{}))
			a.expect(t, "after "+c.name, c.want)
			a.expect(t, "once more after "+c.name, c.want)
		})
	}
}

func TestNodesOfOneRolloutDoNotReplaceEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, "b", Options{})
		time.Sleep(time.Second)
		a := start(t, "a", Options{})
		a.meets(t, b)

		time.Sleep(time.Minute)
		a.running, a.known = nil, []Absentee{{Node: "b", Delisted: true, Left: true, Since: time.Now()}}
		a.expect(t, "after a stop", "[b]")
	})
}

func TestEndedEntriesAreBounded(t *testing.T) {
	a := start(t, "a", Options{})
	a.meets(t, start(t, "b", Options{}))
	for i := range maxEnded + 10 {
		a.Forget(fmt.Sprint(i))
	}
	a.expect(t, "after many have gone", "[b]")
	if n := len(a.read().Entries); n != maxEnded+2 {
		t.Errorf("%d entries", n)
	}
}

// See docs/develop/formats.md.
func TestStoredRosterOpens(t *testing.T) {
	sample, err := os.ReadFile("../../../testdata/formats/roster-1/members.json")
	if err != nil {
		t.Fatal(err)
	}
	disk := openStore(t)
	disk.Put(statestore.Shared, "roster", "members", sample)

	n := start(t, "fjord@192.0.2.1", Options{Store: disk})
	n.known = []Absentee{{Node: "fjord@192.0.2.9", Awaited: true}}
	n.expect(t, "after an upgrade", "[fjord@192.0.2.2 fjord@192.0.2.4]")
}
