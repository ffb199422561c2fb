package main

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/beam"
	"github.com/fjord-media/fjord/node/pubsub"
)

// cluster is the node, and what it shares with the others.
type cluster struct {
	node   *beam.Node
	pubsub *pubsub.PubSub
}

// join starts the node and waits for the listed nodes. It keeps reconnecting to those that are absent.
func join(ctx context.Context, o options) (*cluster, error) {
	n, err := beam.Start(ctx, beam.Options{
		Name: o.node, Cookie: o.cookie, EPMD: o.mapper, EPMDPort: o.epmd, KeepConnected: o.nodes, Logger: o.log,
	})
	if err != nil {
		return nil, err
	}

	c := &cluster{node: n}
	c.pubsub, err = n.PubSub(o.pubsub)
	if err != nil {
		return nil, errors.Join(err, c.leave())
	}

	waiting, cancel := context.WithTimeout(ctx, o.wait)
	defer cancel()
	if err := n.WaitFor(waiting, o.nodes...); err != nil {
		o.log.Warn("Some nodes are absent", "error", err)
	}
	return c, nil
}

func (c *cluster) leave() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	return c.node.Stop(ctx)
}
