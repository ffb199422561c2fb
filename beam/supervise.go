package beam

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// Supervise gives up when a service needs more than maxRestarts within restartPeriod.
const (
	maxRestarts   = 10
	restartPeriod = 5 * time.Second
)

// ErrTooManyRestarts says that Supervise has given up on a service.
var ErrTooManyRestarts = errors.New("too many restarts")

// Supervise serves a name as Serve does, and serves it again whenever the service ends, as an OTP
// supervisor does with a permanent child. Monitors and links see each end, and the messages that were
// waiting are lost.
//
// init runs in each new service before its first message, as GenServer's init does. It creates the
// state, and returns the handlers. A panic in it is a crash.
//
// Supervise blocks. It returns nil when the node stops or shuts down, or when ctx is done. The service
// then keeps running, so that Shutdown can finish its work. It returns an error if the node has failed
// or the name is taken, and ErrTooManyRestarts instead of an eleventh restart within 5 s. The program
// should then exit, so that its own supervisor acts.
func (n *Node) Supervise(ctx context.Context, name string, init func(*Service) []Handler) error {
	var restarts restartLimit
	for ctx.Err() == nil {
		s, err := n.start(&Service{}, name, init)
		if errors.Is(err, node.ErrLeaving) {
			return n.failure()
		}
		if err != nil {
			return fmt.Errorf("serve %s: %w", name, err)
		}

		reason, err := s.Wait(ctx)
		if err != nil {
			break
		}
		if n.isEnding() {
			return n.failure()
		}

		// A process that was killed, or whose mailbox was full, may have a running handler and a backlog.
		s.abandon(reason)

		text := etf.Abbreviate(reason, maxLoggedTerm)
		if !restarts.allow(time.Now()) {
			return fmt.Errorf("service %s: %w, the last with the reason %s", name, ErrTooManyRestarts, text)
		}
		s.log.Warn("restarting the service", "reason", text)
	}
	return nil
}

func (n *Node) isEnding() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stopped || n.shuttingDown.Load() || run.GroupOf(n.Node).Context().Err() != nil
}

// failure is what Failed delivers, or nil. It leaves that channel to the program.
func (n *Node) failure() error {
	cause := context.Cause(run.GroupOf(n.Node).Context())
	if cause == nil || errors.Is(cause, context.Canceled) {
		return nil
	}
	return fmt.Errorf("node %s: %w", n.Name(), cause)
}

// restartLimit has the times of a service's recent restarts.
type restartLimit struct{ times []time.Time }

func (l *restartLimit) allow(now time.Time) bool {
	l.times = slices.DeleteFunc(l.times, func(t time.Time) bool { return now.Sub(t) >= restartPeriod })
	l.times = append(l.times, now)
	return len(l.times) <= maxRestarts
}
