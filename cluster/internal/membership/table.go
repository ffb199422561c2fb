package membership

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// DefaultGrace is how long a disconnected node has to return before it is declared dead.
	DefaultGrace = 10 * time.Second
	// EPMDWait is the time between the two responses of EPMD that prove a death.
	EPMDWait = 5 * time.Second
	// SuspectAfter is the time without heartbeats after which a node is suspect. It proves nothing.
	SuspectAfter = 3 * time.Second
	// BacklogPeriod is how long the messages take to arrive that waited in a stalled connection.
	BacklogPeriod = 500 * time.Millisecond
	// MaxNodes bounds the table. Beyond it, the node that died first is forgotten.
	MaxNodes = 1024
)

// Kind names a transition.
type Kind int

// The transitions.
const (
	Connected    Kind = iota // also when a connection replaces another
	Disconnected             // the snapshot still has the Probe of that connection
	Responsive               // its heartbeats have begun or resumed
	Silent                   // they have stopped, or their connection has
	Stopped                  // it has handed over its spanning rooms
	Died                     // once per absence; also for a node that left
	Forgotten                // the table has dropped a dead node
)

// Change is a transition, with the node's snapshot after it.
type Change struct {
	Kind Kind
	Node Node
}

// Table holds the latest run of each node that has connected. Its methods are called one at a time.
type Table struct {
	grace   time.Duration
	nodes   map[string]*Node
	changes []Change
}

// NewTable makes an empty one. A grace of 0 is DefaultGrace.
func NewTable(grace time.Duration) *Table {
	return &Table{grace: cmp.Or(grace, DefaultGrace), nodes: map[string]*Node{}}
}

// Changes returns the transitions since the last call, in order.
func (t *Table) Changes() (changes []Change) {
	changes, t.changes = t.changes, nil
	return changes
}

func (t *Table) publish(kind Kind, n *Node) { t.changes = append(t.changes, Change{kind, *n}) }

// Connect begins a connection.
func (t *Table) Connect(name string, creation uint32, now time.Time) {
	n := t.nodes[name]
	if n != nil && n.Connected {
		t.silence(n)
		n.LostAt = now
	}
	if n != nil && creation != n.Creation && creation != 0 && n.Creation != 0 {
		n.Connected = false
		t.declareDead(n)
		n = nil
	}
	next := &Node{Node: name, Creation: creation, Connected: true, Since: now}
	if n != nil {
		next.LostAt, next.Spans, next.HeardAt = n.LostAt, n.Spans, n.HeardAt
	}
	t.nodes[name] = next
	t.publish(Connected, next)
}

// Disconnect ends a connection.
func (t *Table) Disconnect(name string, now time.Time) {
	if n := t.connected(name); n != nil {
		t.silence(n)
		n.Connected, n.greeted, n.LostAt = false, false, now
		t.publish(Disconnected, n)
	}
}

func (t *Table) connected(name string) *Node {
	if n := t.nodes[name]; n != nil && n.Connected {
		return n
	}
	return nil
}

// Hear records a message about spanning rooms. It reports false if the message is to be ignored: it
// is from an earlier run or connection, or precedes the hello.
func (t *Table) Hear(name string, creation uint32, hello bool, now time.Time) bool {
	n := t.connected(name)
	if n == nil || n.Creation != creation || !hello && !n.greeted {
		return false
	}
	n.greeted, n.Spans, n.HeardAt = true, true, now
	if !n.Responsive && !n.Stopped {
		n.Responsive = true
		t.publish(Responsive, n)
	}
	return true
}

func (t *Table) silence(n *Node) {
	if n.Responsive {
		n.Responsive = false
		t.publish(Silent, n)
	}
}

// Leave records that a node has announced its shutdown.
func (t *Table) Leave(name string, forGood bool) {
	if n := t.connected(name); n != nil {
		n.Leaving, n.ForGood = true, forGood
	}
}

// Stop records that a node has handed over its spanning rooms and is about to exit.
func (t *Table) Stop(name string) {
	if n := t.connected(name); n != nil && !n.Stopped {
		n.Stopped = true
		t.silence(n)
		t.publish(Stopped, n)
	}
}

// DialFailed records a failed attempt to reconnect. unregistered says that EPMD does not know the
// name. Any other failure cancels EPMD's earlier responses.
func (t *Table) DialFailed(name string, unregistered bool, now time.Time) {
	switch n := t.nodes[name]; {
	case n == nil || n.Connected:
	case !unregistered:
		n.unregistered = time.Time{}
	case n.unregistered.IsZero():
		n.unregistered = now
	case now.Sub(n.unregistered) >= EPMDWait:
		n.exited = true
		t.declareDead(n)
	}
}

// Tick applies the timeouts. awake is when this process last resumed after a pause.
func (t *Table) Tick(now, awake time.Time) {
	elapsed := func(since time.Time) time.Duration { return min(now.Sub(since), now.Sub(awake)) }
	var due []*Node
	for _, n := range t.nodes {
		if n.Responsive && elapsed(n.HeardAt) > SuspectAfter || !n.Connected && !n.Declared && elapsed(n.LostAt) >= t.grace {
			due = append(due, n)
		}
	}
	slices.SortFunc(due, func(a, b *Node) int { return cmp.Compare(a.Node, b.Node) })
	for _, n := range due {
		if t.silence(n); !n.Connected {
			t.declareDead(n)
		}
	}
	t.prune()
}

func (t *Table) declareDead(n *Node) {
	if !n.Declared {
		n.Declared = true
		t.publish(Died, n)
	}
}

func (t *Table) prune() {
	if len(t.nodes) <= MaxNodes {
		return
	}
	dead := slices.DeleteFunc(slices.Collect(maps.Values(t.nodes)), func(n *Node) bool { return !n.Declared })
	slices.SortFunc(dead, func(a, b *Node) int { return cmp.Or(a.LostAt.Compare(b.LostAt), cmp.Compare(a.Node, b.Node)) })
	for _, n := range dead[:min(len(dead), len(t.nodes)-MaxNodes)] {
		delete(t.nodes, n.Node)
		t.publish(Forgotten, n)
	}
}
