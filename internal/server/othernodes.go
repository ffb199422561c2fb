package server

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// otherNodes implements nodes.Cluster.
type otherNodes struct{ s *server }

func (c otherNodes) Self() nodes.Run {
	if c.s.node == nil {
		return nodes.Run{}
	}
	return nodes.Run{Node: c.s.node.Name(), Creation: c.s.node.Creation()}
}

func (c otherNodes) Others() (runs []nodes.Run) {
	for name, creation := range c.s.cluster.RespondingRuns() {
		runs = append(runs, nodes.Run{Node: name, Creation: creation})
	}
	return runs
}

func (c otherNodes) Silent() []string { return c.s.cluster.SilentNodes() }

func (c otherNodes) Lost(r nodes.Run) bool {
	return c.s.node == nil || c.s.cluster.RunLost(r.Node, r.Creation)
}

func (c otherNodes) Ask(ctx context.Context, node, request string, args []byte) ([]byte, error) {
	body, err := c.s.cluster.AskNode(ctx, node, request, args)
	return body, unsupported(err)
}

func (c otherNodes) AskAll(ctx context.Context, request string, args []byte) (replies []nodes.Reply) {
	for _, a := range c.s.cluster.Ask(ctx, request, args) {
		replies = append(replies, nodes.Reply{Node: a.Node, Body: a.JSON, Err: unsupported(a.Err)})
	}
	for _, name := range c.s.cluster.FishjamNodes() {
		replies = append(replies, nodes.Reply{Node: name, Err: nodes.ErrUnsupported})
	}
	return replies
}

func unsupported(err error) error {
	if errors.Is(err, cluster.ErrUnknownQuestion) {
		return nodes.ErrUnsupported
	}
	return err
}

// margin is cluster.Cluster.Margin, also before the cluster has started.
func (s *server) margin() time.Duration {
	if c := s.started.Load(); c != nil {
		return c.Margin()
	}
	return 0
}
