package cluster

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
	probeSoon  = 250 * time.Millisecond
	probeAgain = 5 * time.Second
)

// member is a connected visible node.
type member = membership.Node

// members is the router's view of the membership, with the router's own data about each connection.
type members struct {
	*membership.Registry

	mu          sync.Mutex
	connections map[string]*memberConnection
}

type memberConnection struct {
	probing chan struct{} // semaphore: one probe at a time
	cordons cordonSync    // guarded by members.mu
	pinging atomic.Bool

	applyOnce sync.Once // see absence.applyFrom
	applied   chan struct{}
}

func newMembers(grace time.Duration) *members {
	m := &members{Registry: membership.NewRegistry(grace), connections: map[string]*memberConnection{}}
	m.Subscribe(func(c membership.Change) {
		m.mu.Lock()
		defer m.mu.Unlock()
		switch c.Kind {
		case membership.Connected:
			m.connections[c.Node.Node] = &memberConnection{probing: make(chan struct{}, 1)}
		case membership.Disconnected:
			delete(m.connections, c.Node.Node)
		default:
		}
	})
	return m
}

func (m *members) up(name string, creation uint32) {
	m.Update(func(t *membership.Table, now time.Time) { t.Connect(name, creation, now) })
}

func (m *members) down(name string) {
	m.Update(func(t *membership.Table, now time.Time) { t.Disconnect(name, now) })
}

func (m *members) connection(name string) *memberConnection {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.connections[name]
}

// get returns the zero member for a node that is not connected.
func (m *members) get(name string) *member {
	if x, _ := m.Find(name); x.Connected {
		return &x
	}
	return &member{}
}

// find says how to call a connected node, left out or not.
func (m *members) find(name string) (fishjam.Remote, bool) {
	x := m.get(name)
	return x.Remote, x.Connected
}

// list returns the matching connected nodes, sorted by name.
func (m *members) list(want func(*member) bool) []member {
	return m.Select(func(x *member) bool { return x.Connected && want(x) })
}

func (m *members) names(want func(*member) bool) (names []string) {
	for _, x := range m.list(want) {
		names = append(names, x.Node)
	}
	return names
}

// candidates lists the members that may be asked for their usage.
func (m *members) candidates(now time.Time) []member {
	return m.list(func(x *member) bool { return x.Available(now) })
}

// arbiters lists the nodes that can be the arbiter of a room id.
func (m *members) arbiters(now time.Time) []string {
	return m.names(func(x *member) bool { return x.Fjord && x.Responds(now) })
}

// maybeFjordByDelay returns the nodes that may be Fjord and respond, and the Fjord nodes that have
// missed a deadline lately. A node whose heartbeats have stopped is in neither list.
func (m *members) maybeFjordByDelay(now time.Time) (prompt, late []string) {
	for _, x := range m.list((*member).MaybeFjord) {
		if x.Responds(now) {
			prompt = append(prompt, x.Node)
		} else if x.Fjord && x.State() != membership.Suspect {
			late = append(late, x.Node)
		}
	}
	return prompt, late
}

// anyStores reports whether another node may have a state file.
func (m *members) anyStores() bool {
	return len(m.list(func(x *member) bool { return x.Info.Stores || !x.Probed })) > 0
}

func (m *members) allFjord() []string { return m.names(func(x *member) bool { return x.Fjord }) }

// allMaybeFjord includes unprobed nodes, because this node may stop right after one has connected.
// Other nodes ignore what only Fjord understands.
func (m *members) allMaybeFjord() []string { return m.names((*member).MaybeFjord) }

// record changes what is known of a connected node, and returns the result of fn.
func (m *members) record(name string, fn func(*membership.Probe) bool) (result bool) {
	m.Record(name, func(p *membership.Probe) { result = fn(p) })
	return result
}

// missed leaves a member out after a deadline; first is false when it already was.
// A deadline that passed while this process did not run was not missed.
func (m *members) missed(name string, now time.Time) (first bool) {
	return !run.JustWoke(usageLimit) && m.record(name, func(p *membership.Probe) bool { return p.Missed(now) })
}

func (m *members) answered(name string) { m.Record(name, (*membership.Probe).Answered) }

func (m *members) recordProbe(name string, dialect fishjam.Dialect, fjord *fishjam.Info) {
	m.Record(name, func(p *membership.Probe) { p.Found(dialect, fjord) })
}

// runProbe serializes the probes of one connection, and skips a probe when the member's kind and
// rooms are already known. probe reports whether it found a media server.
func (m *members) runProbe(ctx context.Context, name string, probe func() bool) {
	c := m.connection(name)
	if c == nil {
		return
	}
	select {
	case c.probing <- struct{}{}:
		defer func() { <-c.probing }()
	case <-ctx.Done():
		return
	}
	if m.connection(name) == c && m.get(name).Incomplete() && probe() && m.connection(name) == c {
		m.Record(name, func(p *membership.Probe) { p.Identified = true })
	}
}

// allAcceptKey says whether every connected media server accepts a key. An unprobed node may be one.
// Fishjam nodes advertise no keys: originals says that they know this key, or none of this node's.
func (m *members) allAcceptKey(mark string, originals bool) bool {
	return len(m.list(func(x *member) bool {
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
}

// status lists all connected visible nodes, sorted.
func (m *members) status(now time.Time) []MemberStatus {
	list := []MemberStatus{}
	for _, x := range m.list(func(*member) bool { return true }) {
		list = append(list, MemberStatus{
			Node: x.Node, Server: x.Server, NoServer: x.NotServer(), Fjord: x.Fjord, Version: x.Info.Version,
			Address: x.Info.Address, Dialect: x.Dialect.String(), LeftOut: x.LeftOut(now),
		})
	}
	return list
}
