package cluster

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/room"
)

// ErrUnknownQuestion is the error of a node whose release does not support a request. Its text
// identifies it between nodes.
var ErrUnknownQuestion = members.ErrUnknownRequest

// Margin is how much longer than on a LAN a request to the farthest media server may take.
func (c *Cluster) Margin() time.Duration {
	if c.node == nil {
		return 0
	}
	return c.members.MaxMargin()
}

// Ask sends a request to all other Fjord nodes but SilentNodes at once, for listLimit and Margin at most.
func (c *Cluster) Ask(ctx context.Context, question string, args []byte) []Answer {
	if c.node == nil {
		return nil
	}
	return c.client.AskAll(ctx, question, args)
}

// AskNode sends a request to one Fjord node, for forwardLimit and Margin at most.
func (c *Cluster) AskNode(ctx context.Context, name, question string, args []byte) ([]byte, error) {
	if c.node == nil {
		return nil, room.ErrUnreachable
	}
	return c.client.AskNode(ctx, name, question, args)
}

// Neighbours asks linked nodes for the nodes that they are linked with, by erlang:nodes/0,
// which every BEAM node answers. Who does not answer within listLimit is missing.
func (c *Cluster) Neighbours(ctx context.Context, names []string) map[string][]string {
	if c.node == nil {
		return nil
	}
	return c.client.Neighbours(ctx, names)
}
