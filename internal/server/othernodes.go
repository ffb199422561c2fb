package server

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/roster"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/node"
)

// otherNodes implements nodes.Cluster. Other nodes send requests, and restored components run, before
// cluster.Start returns, so every method also works while a field is still nil.
type otherNodes struct {
	node    atomic.Pointer[node.Node] // stays nil if the node is not distributed
	cluster atomic.Pointer[cluster.Cluster]
	roster  atomic.Pointer[roster.Roster] // likewise
}

func (o *otherNodes) Self() nodes.Run {
	n := o.node.Load()
	if n == nil {
		return nodes.Run{}
	}
	return nodes.Run{Node: n.Name(), Creation: n.Creation()}
}

func (o *otherNodes) Others() (runs []nodes.Run) {
	c := o.cluster.Load()
	if c == nil {
		return nil
	}
	for name, creation := range c.RespondingRuns() {
		runs = append(runs, nodes.Run{Node: name, Creation: creation})
	}
	return runs
}

func (o *otherNodes) Silent() []string {
	if c := o.cluster.Load(); c != nil {
		return c.SilentNodes()
	}
	return nil
}

func (o *otherNodes) Expected() []nodes.Member { return o.roster.Load().Expected() }

func (o *otherNodes) absent() []roster.Absentee {
	if c := o.cluster.Load(); c != nil {
		return c.Absentees()
	}
	return nil
}

func (o *otherNodes) explored() bool {
	c := o.cluster.Load()
	return c != nil && c.Explored()
}

func (o *otherNodes) Lost(r nodes.Run) bool {
	c := o.cluster.Load()
	return o.node.Load() == nil || c != nil && c.RunLost(r.Node, r.Creation)
}

func (o *otherNodes) Ask(ctx context.Context, node, request string, args []byte) ([]byte, error) {
	c := o.cluster.Load()
	if c == nil {
		return nil, room.ErrUnreachable
	}
	body, err := c.AskNode(ctx, node, request, args)
	return body, unsupported(err)
}

func (o *otherNodes) AskAll(ctx context.Context, request string, args []byte) (replies []nodes.Reply) {
	c := o.cluster.Load()
	if c == nil {
		return nil
	}
	for _, a := range c.Ask(ctx, request, args) {
		replies = append(replies, nodes.Reply{Node: a.Node, Body: a.JSON, Err: unsupported(a.Err)})
	}
	for _, name := range c.FishjamNodes() {
		replies = append(replies, nodes.Reply{Node: name, Err: nodes.ErrFishjam})
	}
	return replies
}

func unsupported(err error) error {
	if errors.Is(err, cluster.ErrUnknownQuestion) {
		return nodes.ErrUnsupported
	}
	return err
}

// join takes the Erlang node, which is nil without distribution, and opens the roster under its name.
func (o *otherNodes) join(n *node.Node, options roster.Options) error {
	if n == nil {
		return nil
	}

	o.node.Store(n)
	options.Nodes = o
	options.Absent = o.absent
	options.Explored = o.explored
	options.Excuse = func(name string) { o.cluster.Load().Excuse(name) } // only an absentee of the cluster is excused
	r, err := roster.Open(options)
	o.roster.Store(r)
	return err
}

// isEphemeral reports whether the disk of a node ends with its process.
func isEphemeral(cfg config.Config, state *statestore.Store) bool {
	return !cfg.RestartInPlace || state == nil
}

// startCatchUp follows the start of the cluster, and the opening of all replicated kinds.
func (s *server) startCatchUp() {
	s.group.GoRestarting("shared records", s.keys.RunRecords)
	if s.node == nil {
		return
	}
	s.node.Subscribe(func(e node.NodeEvent) { // it ends with the node
		if e.Up {
			s.catchUp.Connected(e.Node)
		}
	})
	s.group.GoRestarting("usage of other nodes", s.usage.WatchNodes)
	s.group.GoRestarting("expected nodes", s.nodes.roster.Load().Run)
	s.group.GoCritical("catch-up", func(ctx context.Context) error { return s.catchUp.Run(ctx, &s.nodes, s.main) })
}

// margin is cluster.Cluster.Margin, also before the cluster has started.
func (o *otherNodes) margin() time.Duration {
	if c := o.cluster.Load(); c != nil {
		return c.Margin()
	}
	return 0
}
