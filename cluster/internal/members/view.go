// Package members knows which other nodes are connected and what they can do, and calls them.
//
// View is the state. Client probes each new connection, pings, and sends requests.
//
// Invariant: a member is Identified only after a probe of its current connection has run to its end,
// the Observer's work included. One probe of a connection runs at a time.
package members

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/run"
)

// Intervals before the second and third probe of a connection on which no media server was found.
const (
	ProbeSoon  = 250 * time.Millisecond
	ProbeAgain = 5 * time.Second
)

// Node is a connected visible node.
type Node = membership.Node

// View is the membership, with the queries and the data about each connection that the other parts need.
type View struct {
	*membership.Registry
	spanning bool

	mu          sync.Mutex
	connections map[string]*Connection
	tickedAt    time.Time // zero before the first tick
	wokeAt      time.Time // when this process last continued after a pause
}

// Connection is one connection to a member. A node that reconnects gets a new one.
type Connection struct {
	probing chan struct{} // semaphore: one probe at a time
	pinging atomic.Bool
	states  sync.Map // see StateOf
}

// StateOf returns the T that another package keeps for as long as a connection lasts. It starts as the zero value.
func StateOf[T any](c *Connection) *T {
	state, _ := c.states.LoadOrStore((*T)(nil), new(T))
	return state.(*T)
}

// NewView makes an empty one. spanning says that the rooms of this node span nodes. rtt and recentRTT may be nil.
func NewView(grace time.Duration, spanning bool, rtt, recentRTT func(name string) time.Duration) *View {
	m := &View{Registry: membership.NewRegistry(grace), spanning: spanning, connections: map[string]*Connection{}}
	m.MeasureWith(rtt)
	m.MeasureRecentWith(recentRTT)
	m.Subscribe(func(c membership.Change) {
		m.mu.Lock()
		defer m.mu.Unlock()
		switch c.Kind {
		case membership.Connected:
			m.connections[c.Node.Node] = &Connection{probing: make(chan struct{}, 1)}
		case membership.Disconnected:
			delete(m.connections, c.Node.Node)
		default:
		}
	})
	return m
}

// Up records a new connection.
func (m *View) Up(name string, creation uint32) {
	m.Update(func(t *membership.Table, now time.Time) { t.Connect(name, creation, now) })
}

// Down records the end of a connection.
func (m *View) Down(name string) {
	m.Update(func(t *membership.Table, now time.Time) { t.Disconnect(name, now) })
}

// Connection is nil for a node that is not connected.
func (m *View) Connection(name string) *Connection {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.connections[name]
}

// Get returns the zero member for a node that is not connected.
func (m *View) Get(name string) *Node {
	if x, _ := m.Find(name); x.Connected {
		return &x
	}
	return &Node{}
}

// Remote says how to call a connected node, left out or not.
func (m *View) Remote(name string) (fishjam.Remote, bool) {
	x := m.Get(name)
	return x.Remote, x.Connected
}

// List returns the matching connected nodes, sorted by name.
func (m *View) List(want func(*Node) bool) []Node {
	return m.Select(func(x *Node) bool { return x.Connected && want(x) })
}

// Names is List for names.
func (m *View) Names(want func(*Node) bool) (names []string) {
	for _, x := range m.List(want) {
		names = append(names, x.Node)
	}
	return names
}

// Candidates lists the members that may be asked for their usage.
func (m *View) Candidates(now time.Time) []Node {
	return m.List(func(x *Node) bool { return x.Available(now) })
}

// Arbiters lists the nodes that can be the arbiter of a room id.
func (m *View) Arbiters(now time.Time) []string {
	return m.Names(func(x *Node) bool { return x.Fjord && x.Responds(now) })
}

// MaybeFjordByDelay returns the nodes that may be Fjord and respond, and the Fjord nodes that have
// missed a deadline lately. A node whose heartbeats have stopped is in neither list.
func (m *View) MaybeFjordByDelay(now time.Time) (prompt, late []string) {
	for _, x := range m.List((*Node).MaybeFjord) {
		if x.Responds(now) {
			prompt = append(prompt, x.Node)
		} else if x.Fjord && x.State() != membership.Suspect {
			late = append(late, x.Node)
		}
	}
	return prompt, late
}

// AnyStores reports whether another node may have a state file.
func (m *View) AnyStores() bool {
	return len(m.List(func(x *Node) bool { return x.Info.Stores || !x.Probed })) > 0
}

// AllFjord names the connected Fjord nodes.
func (m *View) AllFjord() []string { return m.Names(func(x *Node) bool { return x.Fjord }) }

// AllMaybeFjord includes unprobed nodes, because this node may stop right after one has connected.
// Other nodes ignore what only Fjord understands.
func (m *View) AllMaybeFjord() []string { return m.Names((*Node).MaybeFjord) }

// Check changes what is known of a connected node, and returns the result of fn.
func (m *View) Check(name string, fn func(*membership.Probe) bool) (result bool) {
	m.Record(name, func(p *membership.Probe) { result = fn(p) })
	return result
}

// Missed leaves a member out after a deadline; first is false when it already was.
// A deadline that passed while this process did not run was not missed.
func (m *View) Missed(name string, now time.Time) (first bool) {
	return !run.JustWoke(UsageLimit) && m.Check(name, func(p *membership.Probe) bool { return p.Missed(now) })
}

// Answered records that a node has responded as a media server.
func (m *View) Answered(name string) { m.Record(name, (*membership.Probe).Answered) }

// RecordProbe records what kind of media server a node is.
func (m *View) RecordProbe(name string, dialect fishjam.Dialect, fjord *fishjam.Info) {
	m.Record(name, func(p *membership.Probe) { p.Found(dialect, fjord) })
}

// runProbe serializes the probes of one connection, and skips a probe when the member's kind and
// rooms are already known. probe reports whether it found a media server.
func (m *View) runProbe(ctx context.Context, name string, probe func() bool) {
	c := m.Connection(name)
	if c == nil {
		return
	}
	select {
	case c.probing <- struct{}{}:
		defer func() { <-c.probing }()
	case <-ctx.Done():
		return
	}
	if m.Connection(name) == c && m.Get(name).Incomplete() && probe() && m.Connection(name) == c {
		m.Record(name, func(p *membership.Probe) { p.Identified = true })
	}
}

// AllAcceptKey says whether every connected media server accepts a key. An unprobed node may be one.
// Fishjam nodes advertise no keys: originals says that they know this key, or none of this node's.
func (m *View) AllAcceptKey(mark string, originals bool) bool {
	return len(m.List(func(x *Node) bool {
		return !x.Probed || x.Fjord && !slices.Contains(x.Info.Keys, mark) || !x.Fjord && x.Server && !originals
	})) == 0
}

// MemberStatus is what is known of a linked node as a member: for /cluster and
// metrics.
type MemberStatus struct {
	Node   string
	Server bool // it has answered for its usage on this link
	// NoServer says that it is known to be no media server.
	NoServer bool
	Fjord    bool   // a Fjord node
	Version  string // of a Fjord node
	Address  string // FJ_HOST of a Fjord node
	Dialect  string // fishjam-0.6, fishjam-main or jellyfish-0.5
	LeftOut  bool   // not asked at present, since it missed a deadline
	// Identified says that a probe has found a media server, so that Fjord and Dialect are final.
	Identified bool
}

// Status lists all connected visible nodes, sorted.
func (m *View) Status(now time.Time) []MemberStatus {
	list := []MemberStatus{}
	for _, x := range m.List(func(*Node) bool { return true }) {
		list = append(list, MemberStatus{
			Node: x.Node, Server: x.Server, NoServer: x.NotServer(), Fjord: x.Fjord, Version: x.Info.Version,
			Address: x.Info.Address, Dialect: x.Dialect.String(), LeftOut: x.LeftOut(now), Identified: x.Identified,
		})
	}
	return list
}

// Replicates reports whether this node has a replica of a member's rooms.
func (m *View) Replicates(name string) bool {
	if !m.spanning {
		return false
	}
	x, _ := m.Find(name)
	return x.Spans || x.Info.Spans
}

// IsProbing reports whether a node may yet turn out to be a media server. That is limited in time,
// so that a node which responds to no call does not leave every lookup undecided.
func IsProbing(x *Node, now time.Time) bool {
	return x.Connected && !x.Probed && now.Sub(x.Since) < ProbeAgain
}

// RespondingRuns returns the Erlang creations of the Fjord nodes that respond, by name.
func (m *View) RespondingRuns(now time.Time) map[string]uint32 {
	runs := map[string]uint32{}
	for _, x := range m.List(func(x *Node) bool { return x.Fjord && x.Responds(now) }) {
		runs[x.Node] = x.Creation
	}
	return runs
}

// Silent names the nodes that AskAll skips, although they may be Fjord nodes that still run.
func (m *View) Silent(now time.Time) (names []string) {
	for _, x := range m.Select(func(x *Node) bool {
		state := x.State()
		return x.MaybeFjord() && !x.Responds(now) && state != membership.Dead && state != membership.Left
	}) {
		names = append(names, x.Node)
	}
	return names
}

// RunLost reports whether a run of a node, which was connected, has ended or been declared dead.
func (m *View) RunLost(name string, creation uint32) bool {
	x, known := m.Find(name)
	return !known || x.Creation != 0 && x.Creation != creation || x.Ended() || x.State() == membership.Dead
}
