// Package mailbox runs the signaling of each peer in order, on goroutines that the peers of a room share.
package mailbox

import (
	"fmt"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// mailboxLimit bounds what waits to be done for one peer: more comes only from
// a client that floods its socket.
const mailboxLimit = 1 << 14

// Mailbox runs functions one after the other, in the order they came. It has
// a goroutine of its runner only while there is something to do.
type Mailbox[N Notice] struct {
	Runner *Runner[N]
	Name   string
	Failed func(error) // notified of panics and of a full mailbox

	mu      sync.Mutex
	running bool
	waits   bool // among the delayed ones
	full    bool
	queue   []task[N]
}

// Notice is a task of which a room has one for each pair of a change and a client, so it needs no closure.
type Notice interface{ Take() }

// task is a function, or else a notice.
type task[N Notice] struct {
	fn     func()
	notice N
}

// keptTasks is the largest queue that an idle mailbox keeps for the next batch.
const keptTasks = 64

// Post adds a function. It never blocks.
func (m *Mailbox[N]) Post(fn func()) {
	start := m.enqueue(task[N]{fn: fn})
	if start {
		m.Runner.start(m)
	}
}

// enqueue adds a task, and reports whether the caller must start the mailbox.
func (m *Mailbox[N]) enqueue(t task[N]) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	start := m.add(t)
	m.running = m.running || start
	return start
}

// PostPaced adds a task that waits for a batch while the room is beyond its limit of wakeups, for the
// given time at most. The task still has its turn before what is posted after it.
func (m *Mailbox[N]) PostPaced(longest time.Duration, fn func()) {
	m.postPaced(longest, task[N]{fn: fn})
}

// PostNotice is PostPaced for a notice.
func (m *Mailbox[N]) PostNotice(longest time.Duration, n N) { m.postPaced(longest, task[N]{notice: n}) }

func (m *Mailbox[N]) postPaced(longest time.Duration, t task[N]) {
	delay, listed, idle := m.enqueuePaced(longest, t)
	if !idle {
		return
	}
	if delay == 0 {
		m.Runner.start(m)
	} else {
		m.Runner.delay(m, listed, time.Now().Add(delay))
	}
}

// enqueuePaced adds a task. If the mailbox is idle, the caller must start it after the delay. listed says that
// it is already among the delayed ones.
func (m *Mailbox[N]) enqueuePaced(longest time.Duration, t task[N]) (delay time.Duration, listed, idle bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.add(t) {
		return 0, false, false
	}
	listed, wakeups := m.waits, 1
	if listed { // its wakeup is counted already
		wakeups = 0
	}
	delay = m.Runner.Pace.Wake(wakeups, longest)
	m.running, m.waits = delay == 0, listed || delay > 0
	return delay, listed, true
}

// due starts the mailbox after postPaced.
func (m *Mailbox[N]) due() {
	m.mu.Lock()
	m.waits = false
	start := !m.running && len(m.queue) > 0
	m.running = m.running || start
	m.mu.Unlock()
	if start {
		m.Runner.start(m)
	}
}

// add appends a task and reports whether the mailbox needs a goroutine. m.mu is held.
func (m *Mailbox[N]) add(t task[N]) bool {
	if m.full {
		return false
	}
	if len(m.queue) >= mailboxLimit {
		m.full = true
		m.queue = []task[N]{{fn: func() { m.Failed(fmt.Errorf("%s: %d events wait", m.Name, mailboxLimit)) }}}
	} else {
		m.queue = append(m.queue, t)
	}
	return !m.running
}

func (m *Mailbox[N]) run() {
	m.mu.Lock()
	first, ran := m.queue[:cap(m.queue)], 0
	for ; len(m.queue) > 0; ran++ {
		t := m.queue[0]
		m.queue[0], m.queue = task[N]{}, m.queue[1:]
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
func (m *Mailbox[N]) call(t task[N]) {
	defer func() {
		if v := recover(); v != nil {
			cause := run.Caught(m.Name, v)
			_ = run.Item("end of", m.Name, func() { m.Failed(cause) }) // the same bug may be on that path
		}
	}()
	if t.fn != nil {
		t.fn()
	} else {
		t.notice.Take()
	}
}
