package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/node/etf"
)

// DefaultMailboxSize is the number of signals for which a Mailbox made with size 0 has room
// from the beginning.
const DefaultMailboxSize = 1024

// MaxMailboxBytes is how many bytes of signals, as they are encoded, may wait in a Mailbox.
const MaxMailboxBytes = 256 << 20

// ErrMailboxFull says that a Mailbox has ended because more than MaxMailboxBytes waited in it.
var ErrMailboxFull = errors.New("too much waited in the mailbox")

// ExitSignal is an exit signal that a Mailbox received: a Mailbox traps exits, so
// it gets those with reason normal, too, which a plain BEAM process ignores.
type ExitSignal struct {
	From   etf.Pid
	Reason etf.Term
}

// DownSignal tells a Mailbox of the end of something it monitored.
type DownSignal struct {
	Ref    etf.Ref
	What   etf.Term // the pid or {Name, Node} that Monitor was given
	Reason etf.Term
}

// Mailbox is a process whose signals wait in a queue until Receive takes them. As that of a
// BEAM process the queue grows, and whoever sends never waits for it. When more than
// MaxMailboxBytes wait, the process ends with the reason mailbox_full, which its monitors
// and links see. exit(Pid, kill) ends it, too.
type Mailbox struct {
	*Process
	done chan struct{}
	wake chan struct{} // has a value when there is something in the queue

	mu    sync.Mutex
	queue []queued // waiting from head on
	head  int
	keep  int // the capacity that an empty queue keeps
	bytes int // of all that wait
	limit int // MaxMailboxBytes, but in tests
	full  bool

	refusal etf.Term // see RefuseCalls; nil: calls are queued
}

type queued struct {
	item any
	size int
}

// Mailbox makes a process with room for size signals from the beginning (0:
// DefaultMailboxSize). Errors are those of Spawn.
func (n *Node) Mailbox(name string, size int) (*Mailbox, error) {
	return newMailbox(n, name, size, false)
}

func newMailbox(n *Node, name string, size int, raw bool) (*Mailbox, error) {
	size = min(orDefault(size, DefaultMailboxSize), 1<<16)
	m := &Mailbox{done: make(chan struct{}), wake: make(chan struct{}, 1), limit: MaxMailboxBytes, queue: make([]queued, 0, size), keep: max(size, DefaultMailboxSize)}
	process := &Process{name: etf.Atom(name), onEnd: func() { close(m.done) }, cb: Callbacks{
		Raw:     raw,
		Init:    func(p *Process) { m.Process = p },
		Message: func(msg Message) { m.put(msg, msg.Term) },
		Exit:    func(from etf.Pid, reason etf.Term) { m.put(ExitSignal{From: from, Reason: reason}, reason) },
		Killed:  func(etf.Pid) { m.Terminate(atomKill) },
		Down: func(ref etf.Ref, what, reason etf.Term) {
			m.put(DownSignal{Ref: ref, What: what, Reason: reason}, reason)
		},
	}}
	if _, err := n.spawn(process); err != nil {
		return nil, err
	}
	return m, nil
}

// RefuseCalls makes each gen_server call that arrives from another node from now on exit with a reason,
// however much waits in the queue. That tells the caller that nothing was done. Calls that wait stay.
func (m *Mailbox) RefuseCalls(reason etf.Term) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refusal = reason
}

// put queues a signal, whose size is that of its term.
func (m *Mailbox) put(item any, term etf.Term) {
	refused, full := m.push(queued{item, etf.Size(term)})
	switch {
	case refused != nil:
		m.exitCall(refused)
	case full:
		m.Terminate(etf.Atom("mailbox_full"))
	default:
		m.signal()
	}
}

// refusedCall is a call that RefuseCalls keeps out of the queue.
type refusedCall struct {
	GenRequest
	reason etf.Term
}

// refuse is nil for a signal that is queued. Call with mu held, so that no call is queued once
// RefuseCalls has returned.
func (m *Mailbox) refuse(item any) *refusedCall {
	msg, isMessage := item.(Message)
	if m.refusal == nil || !isMessage {
		return nil
	}

	call, ok := ParseGen(msg.Term)
	if !ok || call.Cast || call.From.Node == m.node.ids.node {
		return nil
	}
	return &refusedCall{call, m.refusal}
}

// exitCall does nothing without a link, because the caller knows of that.
func (m *Mailbox) exitCall(call *refusedCall) {
	l, err := m.node.present(call.From.Node)
	if err != nil {
		return
	}

	tag := call.Tag
	if _, isMultiCall := tag.(etf.Tuple); isMultiCall { // of OTP 25, whose tag does not name its monitor
		tag = m.newestMonitorBy(call.From)
	}
	l.exitCall(tag, call.reason)
}

// push reuses the room of signals that were taken, before it lets the queue grow.
func (m *Mailbox) push(q queued) (refused *refusedCall, full bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if refused = m.refuse(q.item); refused != nil {
		return refused, false
	}

	m.full = m.full || m.bytes+q.size > m.limit
	if m.full {
		return nil, true
	}
	if len(m.queue) == cap(m.queue) && m.head > len(m.queue)/2 {
		m.queue, m.head = slices.Delete(m.queue, 0, m.head), 0
	}
	m.queue = append(m.queue, q)
	m.bytes += q.size
	return nil, false
}

func (m *Mailbox) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// take takes the next signal, if there is one.
func (m *Mailbox) take() (item any, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.queue) == 0 {
		return nil, false
	}
	item = m.queue[m.head].item
	m.bytes -= m.queue[m.head].size
	m.queue[m.head] = queued{}
	m.head++
	switch {
	case m.head < len(m.queue):
		m.signal() // for another caller of Receive
	case cap(m.queue) > m.keep:
		m.queue, m.head = nil, 0
	default:
		m.queue, m.head = m.queue[:0], 0
	}
	return item, true
}

// Receive takes the next signal: a Message, an ExitSignal or a DownSignal. It
// fails with ErrNoProc when the mailbox is closed, and with ErrMailboxFull besides when too
// much waited in it, with ErrLeaving when the node stops, and with ctx's error.
func (m *Mailbox) Receive(ctx context.Context) (any, error) {
	for {
		if item, ok := m.take(); ok {
			return item, nil
		}
		select {
		case <-m.wake:
		case <-m.done:
			return nil, m.Err()
		case <-m.node.group.Context().Done():
			return nil, ErrLeaving
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Done is closed when the process has ended and its name is free.
func (m *Mailbox) Done() <-chan struct{} { return m.done }

// Err is nil while the process runs. Afterwards it is ErrNoProc, and also ErrMailboxFull if that has ended it.
func (m *Mailbox) Err() error {
	if m.Alive() {
		return nil
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.full {
		return fmt.Errorf("%w: %w", ErrNoProc, ErrMailboxFull)
	}
	return ErrNoProc
}

// Close ends the process with reason normal; Receive fails from then on.
func (m *Mailbox) Close() { m.Terminate(atomNormal) }
