package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node/dist"
	"github.com/fjord-media/fjord/node/etf"
)

// Flush waits until all connected nodes have received what n has sent and posted so far. Call it
// before Stop, which discards queued messages. Package beam does that by itself. ctx without a
// deadline gets DefaultTimeout.
//
// The error wraps ctx's, and names each node for which messages are still queued. Flush only logs a
// warning for a node that disconnects, or does not confirm messages that its connection has taken.
func Flush(ctx context.Context, n *Node) error {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	links := n.reg.links()
	errs := make([]error, len(links))
	// One goroutine for each connection, so that a frozen node does not use up the time of the others.
	group := run.NewGroup(context.Background(), "flush", n.log).OwnedBy(nil) // Wait returns a panic
	defer group.Stop()
	for i, l := range links {
		group.Go(l.name, func(context.Context) error {
			errs[i] = l.flush(ctx)
			return nil
		})
	}
	if err := group.Wait(context.Background()); err != nil {
		return err
	}
	return errors.Join(append(errs, group.Err())...)
}

func (l *link) flush(ctx context.Context) error {
	err := l.out.waitUntilSent(ctx)
	if err == nil {
		err = l.dist.Drain(ctx)
	}
	switch {
	case err == nil:
		l.confirm(ctx)
	case !errors.Is(err, ErrNoConnection) && !errors.Is(err, dist.ErrClosed):
		return fmt.Errorf("messages to %s are not sent: %w", l.name, ctx.Err())
	case l.dist.Stats().Queued > 0:
		l.node.log.Warn("connection ended before its queued messages were sent", "node", l.name, "error", err)
	}
	return nil
}

// confirm waits for the reply to a ping, which the peer reads after all that was written. Without
// it, closing a socket that still receives would reset the connection and discard its buffers.
func (l *link) confirm(ctx context.Context) {
	n := l.node
	_, err := n.client.genCallOver(ctx, l, etf.Tuple{atomNetKernel, etf.Atom(l.name)}, atomNetKernel, etf.Tuple{atomIsAuth, n.ids.node}, false)
	if err != nil && ctx.Err() != nil {
		n.log.Warn("node did not confirm that it received the last messages", "node", l.name, "error", err)
	}
}
