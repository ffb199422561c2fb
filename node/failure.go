package node

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/internal/base/run"
)

// ownGroup lets Fjord's other packages fail the node, and notice its failure.
type ownGroup = run.Holder

// Failed delivers one error if the node has stopped by itself, after a panic in one of its own
// goroutines or in an essential process. Its connections are closed then, its methods return errors,
// and Stop returns the cause. The program may start a new node.
func (n *Node) Failed() <-chan error { return n.failed }

// supervise makes a failure of either of the node's groups stop the node.
func (n *Node) supervise() {
	n.failed = make(chan error, 1)
	n.ownGroup = run.Hold(n.group)
	n.eventGroup.OwnedBy(n.group.Fail)
	n.group.OwnedBy(run.EndNodeThen(func(cause error) {
		n.log.Error("node stops after an internal failure", "node", n.opts.Name, "error", cause)
		defer func() { n.failed <- fmt.Errorf("node %s: %w", n.opts.Name, cause) }()
		_ = n.Stop(context.Background()) // it returns the cause again
	}))
}
