package erlangapi

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

const (
	// maxSubscriptions bounds the work for one notification.
	maxSubscriptions = 1024
	// maxBacklog is how many bytes a subscriber may lag behind. It has space for the ends of 100,000 rooms.
	maxBacklog = 32 << 20
	// itemOverhead is about what an item takes besides its message.
	itemOverhead = 64
)

// Exit reasons of a subscription.
const (
	endNormal       = etf.Atom("normal")
	endOverflow     = etf.Atom("overflow")
	endGap          = etf.Atom("gap")
	endShutdown     = etf.Atom("shutdown")
	endNoConnection = etf.Atom("noconnection")
)

var (
	errTooMany       = &reasonError{etf.Atom("too_many_subscriptions")}
	errNotSubscribed = &reasonError{etf.Atom("not_subscribed")}
	errNotConnected  = &reasonError{etf.Atom("not_connected")}
	errStopping      = &reasonError{endShutdown}
)

// process is what a subscription needs of a *node.Process.
type process interface {
	Pid() etf.Pid
	PostMonitor(what etf.Term) (etf.Ref, error)
	SendNoConnect(ctx context.Context, to, msg etf.Term) error
	Terminate(reason etf.Term)
}

// item is a notification in a list that all subscriptions share. Only the subscriptions refer to older
// items, so the list takes as much memory as the slowest one lags, however many there are.
type item struct {
	message []byte // encoded, so that its size is known
	end     int64  // total size of all items up to this one
	optIn   bool   // only for subscriptions with allTypes
	next    *item
}

// subscription is a process that sends to one subscriber. It never skips a notification: it exits
// instead, which the subscriber's monitor reports.
type subscription struct {
	subscriber etf.Pid
	process    process
	wake       chan struct{} // one token: the list has grown, or the node is stopping
	done       chan struct{} // closed when the process has exited
	ctx        context.Context
	cancel     context.CancelFunc

	// Guarded by subscriptions.mu.
	taken    *item    // the last one that it has taken; nil once it has ended
	reason   etf.Atom // why it has ended
	allTypes bool
}

type subscriptions struct {
	spawn func(node.Callbacks) (process, error)
	group *run.Group
	log   *slog.Logger

	mu       sync.Mutex
	all      map[etf.Pid]*subscription // by subscriber
	last     *item
	draining bool
}

func newSubscriptions(spawn func(node.Callbacks) (process, error), group *run.Group, log *slog.Logger) *subscriptions {
	return &subscriptions{spawn: spawn, group: group, log: log, all: map[etf.Pid]*subscription{}, last: &item{}}
}

// add returns the pid of the subscriber's subscription, which it starts if there is none.
func (s *subscriptions) add(subscriber etf.Pid, allTypes bool) (etf.Pid, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.all[subscriber]; old != nil && old.ctx.Err() != nil { // its connection was lost just now
		s.end(old, endNoConnection)
	}
	switch existing := s.all[subscriber]; {
	case s.draining:
		return etf.Pid{}, errStopping
	case existing != nil:
		existing.allTypes = allTypes
		return existing.process.Pid(), nil
	case len(s.all) >= maxSubscriptions:
		return etf.Pid{}, errTooMany
	}
	sub := &subscription{subscriber: subscriber, wake: make(chan struct{}, 1), done: make(chan struct{}), taken: s.last, allTypes: allTypes}
	sub.ctx, sub.cancel = context.WithCancel(s.group.Context())
	if err := s.start(sub); err != nil {
		sub.cancel()
		return etf.Pid{}, err
	}
	s.all[subscriber] = sub
	return sub.process.Pid(), nil
}

func (s *subscriptions) start(sub *subscription) (err error) {
	sub.process, err = s.spawn(node.Callbacks{
		// This only cancels, because the node may call it before add has unlocked.
		Down: func(etf.Ref, etf.Term, etf.Term) { sub.cancel() },
		Exit: func(etf.Pid, etf.Term) {},
	})
	if err != nil {
		return err
	}
	// This does not dial: a pid must not make the node connect to an unknown host.
	if _, err := sub.process.PostMonitor(sub.subscriber); err != nil {
		sub.process.Terminate(endNoConnection)
		return errNotConnected
	}
	if !s.group.GoOwned("subscription", nil, func(context.Context) error { s.run(sub); return nil }) {
		sub.process.Terminate(endShutdown)
		return errStopping
	}
	return nil
}

// remove ends a subscription, given its pid or its subscriber's, and returns its pid.
func (s *subscriptions) remove(pid etf.Pid) (etf.Pid, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sub := range s.all {
		if sub.subscriber == pid || sub.process.Pid() == pid {
			s.end(sub, endNormal)
			return sub.process.Pid(), nil
		}
	}
	return etf.Pid{}, errNotSubscribed
}

func (s *subscriptions) endAll(reason etf.Atom) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sub := range s.all {
		s.end(sub, reason)
	}
}

// end needs mu. Only the first reason counts.
func (s *subscriptions) end(sub *subscription, reason etf.Atom) {
	if sub.taken != nil {
		sub.taken, sub.reason = nil, reason
		delete(s.all, sub.subscriber)
		sub.cancel()
	}
}

// publish queues what message returns, unless that is nil. Without subscribers it does not call message.
func (s *subscriptions) publish(message func() (term etf.Term, optIn bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) == 0 {
		return
	}
	term, optIn := message()
	if term == nil {
		return
	}
	encoded, err := encode(term)
	if err != nil {
		s.log.Error("cannot encode a notification for subscribers", "error", err)
		for _, sub := range s.all {
			s.end(sub, atomInternal)
		}
		return
	}
	s.last.next = &item{message: encoded, optIn: optIn, end: s.last.end + int64(cap(encoded)) + itemOverhead}
	s.last = s.last.next
	for _, sub := range s.all {
		if s.last.end-sub.taken.end > maxBacklog {
			s.log.Warn("subscription ended, because its node reads notifications too slowly", "node", string(sub.subscriber.Node))
			s.end(sub, endOverflow)
		}
		sub.signal()
	}
}

// encode takes terms that contain the structs of results. The backlog keeps plain bytes, which take less
// memory than an etf.Raw with its atoms.
func encode(term etf.Term) ([]byte, error) {
	raw, err := etf.Marshal(term)
	if err != nil {
		return nil, err
	}
	return etf.Encode(raw)
}

func (sub *subscription) signal() {
	select {
	case sub.wake <- struct{}{}:
	default:
	}
}

// run is the only sender of a subscription's process, so its exit follows its last notification.
func (s *subscriptions) run(sub *subscription) {
	defer close(sub.done)
	defer func() { sub.process.Terminate(s.finish(sub)) }()
	for sub.ctx.Err() == nil {
		switch message, draining := s.take(sub); {
		case message != nil:
			if err := sub.send(message); err != nil {
				s.log.Debug("subscription ended", "node", string(sub.subscriber.Node), "error", err)
				return
			}
		case draining:
			return
		default:
			select {
			case <-sub.wake:
			case <-sub.ctx.Done():
			}
		}
	}
}

// finish ends a subscription whose sender returns, and returns the exit reason of its process.
func (s *subscriptions) finish(sub *subscription) etf.Atom {
	s.mu.Lock()
	defer s.mu.Unlock()
	reason := endNoConnection
	if s.draining {
		reason = endShutdown
	}
	s.end(sub, reason)
	return sub.reason
}

// take returns the next message of a subscription, or nil.
func (s *subscriptions) take(sub *subscription) (message []byte, draining bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sub.taken != nil && sub.taken.next != nil {
		if sub.taken = sub.taken.next; sub.allTypes || !sub.taken.optIn {
			return sub.taken.message, s.draining
		}
	}
	return nil, s.draining
}

// send waits while the connection is busy. The backlog's limit and the node's ticks bound that.
func (sub *subscription) send(message []byte) error {
	term, _, err := etf.Decode(message)
	if err != nil {
		return err
	}
	for {
		err := sub.process.SendNoConnect(sub.ctx, sub.subscriber, term)
		if !errors.Is(err, context.DeadlineExceeded) || sub.ctx.Err() != nil {
			return err
		}
	}
}

// drain ends each subscription after its pending notifications, and waits for that until ctx is done.
// It returns the subscribers' nodes.
func (s *subscriptions) drain(ctx context.Context) (nodes []string) {
	s.mu.Lock()
	s.draining = true
	var pending []*subscription
	for _, sub := range s.all {
		pending, nodes = append(pending, sub), append(nodes, string(sub.subscriber.Node))
	}
	s.mu.Unlock()
	for _, sub := range pending {
		sub.signal()
	}
	for _, sub := range pending {
		select {
		case <-sub.done:
		case <-ctx.Done():
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
