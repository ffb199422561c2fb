package sfu

import (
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
// a goroutine of its runner only while there is something to do.
type mailbox struct {
	runner *runner
	name   string
	failed func(error) // notified of panics and of a full mailbox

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
		m.runner.start(m)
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
		m.runner.delay(m, listed, due)
	}
}

// due starts the mailbox after postLater.
func (m *mailbox) due() {
	m.mu.Lock()
	m.waits = false
	start := !m.running && len(m.queue) > 0
	m.running = m.running || start
	m.mu.Unlock()
	if start {
		m.runner.start(m)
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

func (m *mailbox) run() {
	for {
		m.mu.Lock()
		if len(m.queue) == 0 {
			m.running = false
			m.queue = nil
			m.mu.Unlock()
			return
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
