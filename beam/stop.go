package beam

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/pubsub"
)

// flushTime bounds how long Stop waits for other nodes to receive what is queued.
const flushTime = 2 * time.Second

// Stop ends the services, sends what is queued, and then closes all connections at once. It cancels
// the context of the handlers before they get the messages that wait, so see also Shutdown. It
// waits at most 2 s for other nodes to receive the messages and broadcasts, and its error names
// each node for which some were still queued. ctx without a deadline gets 5 s. With a ctx that is
// done, such as that of signal.NotifyContext, Stop waits for nothing.
func (n *Node) Stop(ctx context.Context) error {
	n.mu.Lock()
	again := n.stopped
	n.stopped = true
	services, pubsubs, scope := n.services, n.pubsubs, n.scope
	n.services, n.pubsubs, n.scope = nil, nil, nil
	n.mu.Unlock()
	if _, ok := ctx.Deadline(); !ok {
		limited, cancel := context.WithTimeout(ctx, node.DefaultTimeout)
		defer cancel()
		ctx = limited
	}
	var errs []error
	for _, s := range inStartOrder(services) {
		s.Stop(atomShutdown)
		errs = append(errs, s.wait(ctx))
	}
	if again {
		select { // closing the connections now would discard what the first call is sending
		case <-n.flushed:
		case <-ctx.Done():
		}
	} else {
		errs = append(errs, n.flush(ctx, pubsubs))
	}
	for _, p := range pubsubs {
		errs = append(errs, p.Stop(ctx))
	}
	if scope != nil {
		errs = append(errs, scope.Stop(ctx))
	}
	if n.global != nil {
		errs = append(errs, n.global.Stop(ctx))
	}
	return errors.Join(append(errs, n.Node.Stop(ctx))...)
}

func inStartOrder(services map[*Service]uint64) []*Service {
	return slices.SortedFunc(maps.Keys(services), func(a, b *Service) int { return cmp.Compare(services[a], services[b]) })
}

// flush leaves a part of the time to each later step, so that a frozen node fails only its own messages.
func (n *Node) flush(ctx context.Context, pubsubs map[string]*pubsub.PubSub) error {
	defer close(n.flushed)
	deadline, _ := ctx.Deadline()
	limit := min(flushTime, time.Until(deadline)*9/10)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	broadcasts, cancelBroadcasts := context.WithTimeout(ctx, limit*9/10)
	defer cancelBroadcasts()
	var errs []error
	for _, p := range pubsubs {
		errs = append(errs, p.Drain(broadcasts))
	}
	return errors.Join(append(errs, node.Flush(ctx, n.Node))...)
}
