package beam

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

const atomShutdown = etf.Atom("shutdown")

// Shutdown finishes the work that has arrived, and then does what Stop does, which can take 5 s more.
// The services handle their waiting messages with a live context, and may call each other meanwhile.
// Shutdown also waits for the replies that follow ErrLater, and for the running functions of Handle.
// Later calls from other nodes are not handled: they exit at once with the reason shutdown.
//
// If ctx ends first, Shutdown drops the remaining messages, cancels the handlers' context, and returns
// an error that wraps ctx's. Their callers get an exit too. So do not pass a context that a signal has
// cancelled. A service that crashes meanwhile is not restarted, and is an error as well.
func (n *Node) Shutdown(ctx context.Context) error {
	services := n.beginShutdown()

	err := n.finishWork(ctx, services)
	if ctx.Err() != nil {
		for _, s := range services {
			s.abandon(atomShutdown)
		}
	}
	return errors.Join(err, n.Stop(context.WithoutCancel(ctx)))
}

func (n *Node) beginShutdown() []*Service {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.shuttingDown.Store(true)
	for s := range n.services {
		s.box.RefuseCalls(atomShutdown)
	}
	return slices.DeleteFunc(inStartOrder(n.services), func(s *Service) bool { return !s.box.Alive() })
}

// finishWork ends no service before all have handled what had arrived, because that work may need the others.
func (n *Node) finishWork(ctx context.Context, services []*Service) error {
	backlogs := make([]<-chan struct{}, len(services))
	for i, s := range services {
		backlogs[i] = s.afterBacklog()
	}

	for i, s := range services {
		if err := s.await(ctx, backlogs[i]); err != nil {
			return err
		}
	}
	if err := node.AwaitCalls(ctx, n.Node); err != nil {
		return fmt.Errorf("a function of Handle has not returned: %w", err)
	}
	for _, s := range services {
		if err := s.await(ctx, s.deferred.whenNone()); err != nil {
			return err
		}
	}

	var crashes []error
	for _, s := range services {
		s.queue(func() (etf.Term, bool) { return atomShutdown, true })
		if err := s.await(ctx, s.box.Done()); err != nil {
			return err
		}

		if reason := s.endReason(); !isRegularExit(reason) {
			crashes = append(crashes, fmt.Errorf("service %s has crashed: %s", s.label(), etf.Abbreviate(reason, maxLoggedTerm)))
		}
	}
	return errors.Join(crashes...)
}

// shutdownStep runs between a service's handlers, after the messages that were waiting. It cannot be encoded, so
// no other node can send one.
type shutdownStep func() (reason etf.Term, ends bool)

func (s *Service) queue(step shutdownStep) {
	if err := s.box.Send(s.group.Context(), s.Pid(), step); err != nil {
		s.Stop(atomShutdown) // the service or the node is already ending
	}
}

// afterBacklog returns a channel that is closed when the waiting messages are handled.
func (s *Service) afterBacklog() <-chan struct{} {
	handled := make(chan struct{})
	s.queue(func() (etf.Term, bool) {
		close(handled)
		return nil, false
	})
	return handled
}

// await returns nil once done is closed or the service has ended.
func (s *Service) await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
	case <-s.box.Done():
	case <-ctx.Done():
		return fmt.Errorf("service %s has not finished its work: %w", s.label(), context.Cause(ctx))
	}
	return nil
}

func (s *Service) label() string {
	if name := s.box.Name(); name != "" {
		return name
	}
	return etf.String(s.Pid())
}

// deferredCalls counts the calls that await Request.Reply. It keeps no reference to them, because a
// program need not reply to a caller that has given up.
type deferredCalls struct {
	mu    sync.Mutex
	count int
	none  chan struct{} // closed when count reaches 0; nil unless Shutdown waits
}

// add follows the handler's return, which Reply may precede.
func (d *deferredCalls) add(r *Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !r.replied {
		r.deferred = true
		d.count++
	}
}

func (d *deferredCalls) remove(r *Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.deferred && !r.replied {
		d.count--
	}
	r.replied = true
	d.notify()
}

func (d *deferredCalls) whenNone() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.none == nil {
		d.none = make(chan struct{})
	}

	none := d.none
	d.notify()
	return none
}

func (d *deferredCalls) notify() {
	if d.count == 0 && d.none != nil {
		close(d.none)
		d.none = nil
	}
}
