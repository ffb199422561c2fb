package projects

import (
	"context"
	"log/slog"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// condition is how the other nodes see one.
type condition int32

const (
	responding condition = iota
	silent
	down
	unplugged
	fishjam
)

// testNode is a registry in a cluster in memory.
type testNode struct {
	nodes.Cluster
	*Registry
	name      string
	all       *[]*testNode
	catchUp   nodes.CatchUp
	handlers  map[string]func(context.Context, []byte) ([]byte, error)
	condition atomic.Int32
	exploring atomic.Bool
	copyTime  atomic.Int64 // that each request of its copies takes
	failing   string       // a request that its copies cannot make
	asked     atomic.Int32 // its requests to all nodes
}

func addNode(tb testing.TB, all *[]*testNode, name string) *testNode {
	tb.Helper()
	n := &testNode{name: name, all: all}
	records := &sharedrecord.Registry{CatchUp: &n.catchUp}
	r, err := Open(sharedrecord.Options{Nodes: n, Registry: records}, func() bool { return !n.exploring.Load() })
	if err != nil {
		tb.Fatal(err)
	}
	records.Handle(nodes.RequestCatchUp, n.catchUp.Serve)
	n.Registry, n.handlers, *all = r, records.Handlers(), append(*all, n)
	return n
}

// withNodes runs a test on simulated time, with two nodes that have begun to copy from each other.
func withNodes(t *testing.T, test func(t *testing.T, a, b *testNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var all []*testNode
		a, b := addNode(t, &all, "a"), addNode(t, &all, "b")
		a.start(t)
		b.start(t)
		time.Sleep(time.Second)
		test(t, a, b)
	})
}

func (n *testNode) start(t *testing.T) {
	go func() { _ = n.catchUp.Run(t.Context(), n, slog.New(slog.DiscardHandler)) }()
	go func() { _ = n.AwaitFirstCopy(t.Context()) }()
	go func() { _ = n.Run(t.Context()) }()
}

func (n *testNode) becomes(c condition) { n.condition.Store(int32(c)) }

func (n *testNode) othersThatAre(c condition) (list []*testNode) {
	for _, o := range *n.all {
		if o != n && condition(o.condition.Load()) == c {
			list = append(list, o)
		}
	}
	return list
}

func (n *testNode) Self() nodes.Run { return nodes.Run{Node: n.name} }

func (n *testNode) Others() (runs []nodes.Run) {
	for _, o := range n.othersThatAre(responding) {
		runs = append(runs, o.Self())
	}
	return runs
}

func (n *testNode) Silent() (names []string) {
	for _, o := range n.othersThatAre(silent) {
		names = append(names, o.name)
	}
	return names
}

func (n *testNode) Expected() (members []nodes.Member) {
	for _, o := range n.othersThatAre(down) {
		members = append(members, nodes.Member{Node: o.name, Ended: true})
	}
	for _, o := range n.othersThatAre(unplugged) {
		members = append(members, nodes.Member{Node: o.name})
	}
	return members
}

func (n *testNode) Ask(ctx context.Context, node, request string, args []byte) ([]byte, error) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Duration(n.copyTime.Load())):
	}

	for _, o := range n.othersThatAre(responding) {
		if o.name == node && request != n.failing {
			return o.handlers[request](ctx, args)
		}
	}
	return nil, nodes.ErrSilent
}

func (n *testNode) AskAll(ctx context.Context, request string, args []byte) (replies []nodes.Reply) {
	n.asked.Add(1)
	for _, o := range n.othersThatAre(responding) {
		body, err := o.handlers[request](ctx, args)
		replies = append(replies, nodes.Reply{Node: o.name, Body: body, Err: err})
	}
	for _, o := range n.othersThatAre(fishjam) {
		replies = append(replies, nodes.Reply{Node: o.name, Err: nodes.ErrFishjam})
	}
	return replies
}

func (n *testNode) serve(q *Quota) *Quota {
	n.handlers = maps.Clone(n.handlers)
	n.handlers[q.Request()] = q.Serve
	return q
}

func (n *testNode) mustCreate(tb testing.TB, name string, s Settings) (Project, project.Key) {
	tb.Helper()
	p, key, err := n.Create(tb.Context(), name, s, brand.Logo{})
	if err != nil {
		tb.Fatal(err)
	}
	return p, key
}

func (n *testNode) mustAddKey(t *testing.T, of project.ID, readOnly bool) project.Key {
	t.Helper()
	time.Sleep(time.Millisecond) // keys are ordered by their age
	key, err := n.AddKey(t.Context(), of, readOnly, "")
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// unseenBy makes a change that another node misses, and does not copy by itself.
func unseenBy(n *testNode, change func()) {
	n.becomes(down)
	change()
	n.becomes(responding)
}
