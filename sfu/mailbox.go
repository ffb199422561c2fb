package sfu

import (
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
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
	queue   []task
}

// task is a function, or a notice for a session's eventRoster. A room has one of those for each pair
// of a change and a client, so they need no closure.
type task struct {
	fn     func()
	roster *eventRoster
	notice *sharedNotice
}

// keptTasks is the largest queue that an idle mailbox keeps for the next batch.
const keptTasks = 64

// post adds a function. It never blocks.
func (m *mailbox) post(fn func()) {
	m.mu.Lock()
	start := m.add(task{fn: fn})
	m.running = m.running || start
	m.mu.Unlock()
	if start {
		m.runner.start(m)
	}
}

// postPaced adds a task that waits for a batch while the room is beyond its limit of wakeups, for the
// given time at most. The task still has its turn before what is posted after it.
func (m *mailbox) postPaced(longest time.Duration, t task) {
	m.mu.Lock()
	if !m.add(t) {
		m.mu.Unlock()
		return
	}
	listed, wakeups := m.waits, 1
	if listed { // its wakeup is counted already
		wakeups = 0
	}
	delay := m.runner.pace.Wake(wakeups, longest)
	m.running, m.waits = delay == 0, listed || delay > 0
	m.mu.Unlock()
	if delay == 0 {
		m.runner.start(m)
	} else {
		m.runner.delay(m, listed, time.Now().Add(delay))
	}
}

// due starts the mailbox after postPaced.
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

// add appends a task and reports whether the mailbox needs a goroutine. m.mu is held.
func (m *mailbox) add(t task) bool {
	if m.full {
		return false
	}
	if len(m.queue) >= mailboxLimit {
		m.full = true
		m.queue = []task{{fn: func() { m.failed(fmt.Errorf("%s: %d events wait", m.name, mailboxLimit)) }}}
	} else {
		m.queue = append(m.queue, t)
	}
	return !m.running
}

func (m *mailbox) run() {
	m.mu.Lock()
	first, ran := m.queue[:cap(m.queue)], 0
	for ; len(m.queue) > 0; ran++ {
		t := m.queue[0]
		m.queue[0], m.queue = task{}, m.queue[1:]
		m.mu.Unlock()
		m.call(t)
		m.mu.Lock()
	}
	if m.running, m.queue = false, nil; len(first) <= keptTasks {
		clear(first[:min(ran, len(first))]) // a queue that has grown meanwhile has left its tasks here
		m.queue = first[:0]
	}
	m.mu.Unlock()
}

// call keeps a panic to the peer that caused it.
func (m *mailbox) call(t task) {
	defer func() {
		if v := recover(); v != nil {
			m.failed(&run.PanicError{Name: m.name, Value: v, Stack: debug.Stack()})
		}
	}()
	if t.fn != nil {
		t.fn()
	} else {
		t.roster.take(t.notice)
	}
}
