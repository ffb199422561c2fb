package sharedrecord

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// labNode has one table, and a link with a rate on which its responses queue. It needs synctest.
type labNode struct {
	nodes.Cluster
	Table[words]
	name     string
	all      *[]*labNode
	handlers map[string]func(context.Context, []byte) ([]byte, error)

	down, silent bool
	// isRelease makes it ignore pages, the selection of digests and receipts, as 0.10.0 does.
	isRelease bool
	rate      int // bytes a second; 0: no limit
	roundTrip time.Duration

	mu            sync.Mutex
	busyUntil     time.Time
	sent, largest int
	longestQueue  time.Duration
	failsAfter    int // bytes; 0: never
}

func addLabNode(t *testing.T, all *[]*labNode, name string, store *statestore.Store) *labNode {
	t.Helper()
	n, registry := &labNode{name: name, all: all}, &Registry{CatchUp: &nodes.CatchUp{}}
	table, err := OpenTable[words]("test", Options{Nodes: n, Registry: registry, KeepsDeletions: true, Store: store})
	if err != nil {
		t.Fatal(err)
	}
	n.Table, n.handlers, *all = table, registry.Handlers(), append(*all, n)
	return n
}

func (n *labNode) Self() nodes.Run { return nodes.Run{Node: n.name} }

func (n *labNode) Others() (runs []nodes.Run) {
	for _, o := range *n.all {
		responds := !o.down && !o.silent
		if o != n && responds {
			runs = append(runs, o.Self())
		}
	}
	return runs
}

func (n *labNode) Silent() (names []string) {
	for _, o := range *n.all {
		if o.silent {
			names = append(names, o.name)
		}
	}
	return names
}

func (n *labNode) Expected() (members []nodes.Member) {
	for _, o := range *n.all {
		if o != n {
			members = append(members, nodes.Member{Node: o.name, Unmet: o.name == "unmet"})
		}
	}
	return members
}

func (n *labNode) AskAll(ctx context.Context, request string, args []byte) (replies []nodes.Reply) {
	for _, r := range n.Others() {
		body, err := n.Ask(ctx, r.Node, request, args)
		replies = append(replies, nodes.Reply{Node: r.Node, Body: body, Err: err})
	}
	return replies
}

func (n *labNode) Ask(ctx context.Context, node, request string, args []byte) ([]byte, error) {
	for _, o := range *n.all {
		if o.name == node {
			return o.serve(ctx, request, args)
		}
	}
	return nil, nodes.ErrSilent
}

func (n *labNode) serve(ctx context.Context, request string, args []byte) ([]byte, error) {
	const deadline = 5 * time.Second
	if n.isRelease {
		args = asReleaseReads(request, args)
	}
	body, err := n.handlers[request](ctx, args)

	took := n.transmit(len(body))
	time.Sleep(min(took, deadline))
	if took > deadline {
		return nil, context.DeadlineExceeded
	}
	return body, err
}

func (n *labNode) transmit(size int) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failsAfter > 0 && n.sent >= n.failsAfter {
		return time.Hour
	}

	n.sent, n.largest = n.sent+size, max(n.largest, size)
	queue := max(0, time.Until(n.busyUntil))
	if n.rate > 0 {
		queue += time.Duration(size) * time.Second / time.Duration(n.rate)
	}
	n.busyUntil, n.longestQueue = time.Now().Add(queue), max(n.longestQueue, queue)
	return queue + n.roundTrip
}

func asReleaseReads(request string, args []byte) []byte {
	if strings.HasPrefix(request, "digests_") {
		return []byte("{}")
	}

	var x exchange[Row[words]]
	_ = json.Unmarshal(args, &x)
	x.After, x.Limit = "", 0
	if x.Wanted != nil {
		x.Wanted.Among = nil
	}
	for i := range x.Changed {
		x.Changed[i].Receipts = nil
	}
	args, _ = json.Marshal(x)
	return args
}
