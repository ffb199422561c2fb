package span

import (
	"context"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// shared is what all layers read. It refers to none of them.
type shared struct {
	opts    Options
	started time.Time
	links   *links
	waiters room.Waiters

	// mu is never held while the local rooms are asked, or while Options.Members is updated: their
	// events take it.
	mu        sync.Mutex
	changed   chan struct{} // closed by wakeWaiters; nil: no goroutine waits
	replica   *replica.Replica
	members   *members
	moving    bool // until the drain is taken back
	stopping  bool // it is about to exit, and takes no more peers
	evacuated bool // its drain is over
	left      bool // it has said goodbye
}

// owns is called with s.mu held.
func (s *shared) owns(id room.ID) bool {
	owner, _ := s.replica.Home(id)
	return owner == s.opts.Self
}

func locked[T any](s *shared, fn func() T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fn()
}

// update runs code that may change what await waits for, with s.mu held.
func (s *shared) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeWaiters()
	change()
}

// wakeWaiters makes await evaluate its condition again. s.mu is held, so the waiters see every change of
// the critical section, wherever in it this is called.
func (s *shared) wakeWaiters() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// await waits for a condition, which it evaluates with s.mu held, and reports whether it holds.
func (s *shared) await(ctx context.Context, limit time.Duration, holds func() bool) bool {
	var timeout <-chan time.Time
	for last := false; ; {
		ok, changed := s.evaluate(holds)
		if ok || last {
			return ok
		}
		if timeout == nil {
			timeout = time.After(limit)
		}
		select {
		case <-changed:
		case <-timeout:
			last = true
		case <-ctx.Done():
			last = true
		}
	}
}

// evaluate reports whether a condition holds. If it does not, the next change closes the channel.
func (s *shared) evaluate(holds func() bool) (bool, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if holds() {
		return true, nil
	}
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return false, s.changed
}

// anyAbsent also counts the nodes that discovery names, because a node that has restarted knows no member
// until it reaches one.
func (s *shared) anyAbsent() bool {
	return len(s.opts.Members.Select(func(n *membership.Node) bool { return n.Spans && !n.Responsive && !n.Ended() })) > 0 ||
		s.opts.Unreached != nil && s.opts.Unreached()
}

// Lag is the age of the oldest change that a node has not acknowledged, to within a second. It is 0 for
// a node that is not connected, or whose rooms do not span.
func (s *shared) Lag(name string) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.members.byName[name]; m != nil {
		return s.replica.Streams.Lag(m.node)
	}
	return 0
}

// WhileResponsive returns a context that also ends when a node's heartbeats stop, so that a request
// does not wait for a machine that is gone.
func (s *shared) WhileResponsive(ctx context.Context, name string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.members.byName[name]
	if m == nil {
		return ctx, cancel
	}
	stop := run.OnDone(m.responsive, run.EndNode, cancel)
	return ctx, func() { stop(); cancel() }
}

// addressHint is empty where clients reach the other nodes under the address that they have.
func (s *shared) addressHint(address string) string {
	if s.opts.PeerHost != "" {
		return ""
	}
	return address
}

func (s *shared) unwritable() bool { return s.opts.Store.Unwritable() != nil }

// Home is the name of a room's home as far as this node knows; "" when it is no spanning room.
func (s *shared) Home(id room.ID) string {
	return locked(s, func() string {
		home, _ := s.replica.Home(id)
		return home.Name()
	})
}

// LastLife is as in replica.Tombstones.
func (s *shared) LastLife(id room.ID) int64 {
	return locked(s, func() int64 { return s.replica.Tombstones.LastLife(id) })
}

// Has reports whether there is such a spanning room, wherever its home is.
func (s *shared) Has(id room.ID) bool { return s.Home(id) != "" }

// Draining says whether the node takes nothing new.
func (s *shared) Draining() bool { return s.opts.Local.Draining() }

// isLast reports whether the rooms end with this node. A node that is connected but silent may be
// alive, and would receive the deletions later.
func (s *shared) isLast() bool {
	return len(s.opts.Members.Select(func(n *membership.Node) bool {
		return n.Spans && n.Connected && !n.Stopped && !s.members.heard[runOf(*n)].Stopping
	})) == 0
}

// unknownNodeWait is how long a node that was lost before this one started has to reconnect.
const unknownNodeWait = 70 * time.Second

func (s *shared) Dead(n replica.Node) bool {
	latest, known := s.opts.Members.Find(n.Name())
	return s.Ended(n) || known && latest.State() == membership.Dead ||
		!known && n != s.opts.Self && time.Since(s.started) > unknownNodeWait
}

func (s *shared) Ended(n replica.Node) bool {
	if n.Name() == s.opts.Self.Name() {
		return n != s.opts.Self
	}
	latest, known := s.opts.Members.Find(n.Name())
	if known && runOf(latest) != n {
		return s.replica.Lost(n) // else the other run is the earlier one
	}
	return known && latest.Ended()
}
