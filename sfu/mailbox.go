package sfu

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

// mailboxLimit bounds what waits to be done for one peer: more comes only from
// a client that floods its socket.
const mailboxLimit = 1 << 14

// mailbox runs functions one after the other, in the order they came. It has
// a goroutine only while there is something to do.
type mailbox struct {
	tasks   *run.Group
	delayed *delayedMailboxes
	name    string
	failed  func(error) // told of panics and of a full mailbox

	mu      sync.Mutex
	running bool
	waits   bool // among the delayed ones
	full    bool
	queue   []func()
}

// post adds a function. It never blocks.
func (m *mailbox) post(fn func()) {
	m.mu.Lock()
	start := m.add(fn)
	m.running = m.running || start
	m.mu.Unlock()
	if start {
		m.start()
	}
}

// postLater adds a function that may wait for others, until due at most. It still has its
// turn before what is posted after it.
func (m *mailbox) postLater(due time.Time, fn func()) {
	m.mu.Lock()
	wait, listed := m.add(fn), m.waits
	m.waits = m.waits || wait
	m.mu.Unlock()
	if wait {
		m.delayed.add(m, listed, due)
	}
}

// delayedMailboxes are those in which nothing is urgent. When many people come to a room,
// each is told of several at once: with one goroutine and one write.
type delayedMailboxes struct {
	mu    sync.Mutex
	list  []*mailbox
	due   time.Time // the earliest; zero: the timer does not run
	timer *time.Timer
}

func (c *delayedMailboxes) add(m *mailbox, listed bool, due time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !listed {
		c.list = append(c.list, m)
	}
	if !c.due.IsZero() && !due.Before(c.due) {
		return
	}
	if c.due = due; c.timer == nil {
		c.timer = run.Timer(time.Until(due), run.LogPanic, c.startAll)
	} else {
		c.timer.Reset(time.Until(due))
	}
}

func (c *delayedMailboxes) startAll() {
	c.mu.Lock()
	list := c.list
	c.list, c.due = nil, time.Time{}
	c.mu.Unlock()
	for _, m := range list {
		m.mu.Lock()
		m.waits = false
		start := !m.running && len(m.queue) > 0
		m.running = m.running || start
		m.mu.Unlock()
		if start {
			m.start()
		}
	}
}

// add appends a function and reports whether nobody is there to run it. m.mu is held.
func (m *mailbox) add(fn func()) bool {
	if m.full {
		return false
	}
	if len(m.queue) >= mailboxLimit {
		m.full = true
		m.queue = []func(){func() { m.failed(fmt.Errorf("%s: %d events wait", m.name, mailboxLimit)) }}
	} else {
		m.queue = append(m.queue, fn)
	}
	return !m.running
}

func (m *mailbox) start() {
	if !m.tasks.Go(m.name, m.run) {
		m.mu.Lock()
		m.running = false
		m.mu.Unlock()
	}
}

func (m *mailbox) run(context.Context) error {
	for {
		m.mu.Lock()
		if len(m.queue) == 0 {
			m.running = false
			m.queue = nil
			m.mu.Unlock()
			return nil
		}
		fn := m.queue[0]
		m.queue = m.queue[1:]
		m.mu.Unlock()
		m.call(fn)
	}
}

// call keeps a panic to the peer that caused it.
func (m *mailbox) call(fn func()) {
	defer func() {
		if v := recover(); v != nil {
			m.failed(&run.PanicError{Name: m.name, Value: v, Stack: debug.Stack()})
		}
	}()
	fn()
}
