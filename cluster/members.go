package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/run"
)

// Times for which a linked node is not asked.
const (
	leftOutFor   = 10 * time.Second // after a missed deadline
	notServerFor = 60 * time.Second // after undef: a node, but no media server
	// Pauses before the second and third probe of a link on which no media server was found.
	probeSoon  = 250 * time.Millisecond
	probeAgain = 5 * time.Second
)

// members knows of each linked visible node whether it is a media server, in
// which dialect, and whether it is to be left out for a while. What it knows
// ends with the link.
type members struct {
	mu    sync.Mutex
	nodes map[string]*member
}

type member struct {
	fishjam.Remote               // how to talk to it; as with Fishjam 0.6.3 before the probe
	info           fishjam.Info  // of a Fjord node
	probed         bool          // asked for what it is
	identified     bool          // a probe has found a media server and asked for its rooms
	probing        chan struct{} // semaphore: one probe at a time
	leftOutUntil   time.Time     // not asked before
	responseTime   time.Duration // last measured usage latency; 0: not slow
	server         bool          // it has answered as a media server on this link
	notServerUntil time.Time     // not a media server; not asked before
	roomsUnknown   bool          // the list of its rooms could not be read yet
	reprobed       bool          // it has had its second chance on this link
	cordons        cordonSync
}

// candidate is a member that may be asked now.
type candidate struct {
	fishjam.Remote
	responseTime time.Duration // as in member
}

func newMembers() *members { return &members{nodes: map[string]*member{}} }

func (m *members) up(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.nodes[name] = &member{Remote: fishjam.Remote{Node: name}, probing: make(chan struct{}, 1)}
}

func (m *members) down(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.nodes, name)
}

// candidates lists the members that may be asked for their usage, sorted by name.
func (m *members) candidates(now time.Time) []candidate {
	return m.list(func(x *member) bool { return x.available(now) })
}

func (x *member) available(now time.Time) bool {
	return !x.notServerUntil.After(now) && !x.leftOutUntil.After(now)
}

// availableMaybeFjord lists the Fjord members that may be asked, sorted. Nodes that were not
// probed yet count: those that are not Fjord reply undef.
func (m *members) availableMaybeFjord(now time.Time) []string {
	var names []string
	for _, c := range m.list(func(x *member) bool { return (x.Fjord || !x.probed) && !x.leftOutUntil.After(now) }) {
		names = append(names, c.Node)
	}
	return names
}

// arbiters lists the nodes that can be the arbiter of an id: known Fjord members.
func (m *members) arbiters(now time.Time) []string {
	var names []string
	for _, c := range m.list(func(x *member) bool { return x.Fjord && !x.leftOutUntil.After(now) }) {
		names = append(names, c.Node)
	}
	return names
}

func (m *members) list(want func(*member) bool) []candidate {
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []candidate
	for _, x := range m.nodes {
		if want(x) {
			list = append(list, candidate{Remote: x.Remote, responseTime: x.responseTime})
		}
	}
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

// missed leaves a member out after a deadline; first is false when it already was.
// A deadline that passed while this process did not run was not missed.
func (m *members) missed(name string, now time.Time) (first bool) {
	if run.JustWoke(usageLimit) {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	if x == nil {
		return false
	}
	first = !x.leftOutUntil.After(now)
	x.leftOutUntil = now.Add(leftOutFor)
	if !x.server && !x.probed {
		x.notServerUntil = now.Add(notServerFor) // the probe may find a server yet
	}
	return first
}

// readmit notes how long a member takes to answer, and that it is asked again.
func (m *members) readmit(name string, d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if x := m.nodes[name]; x != nil {
		x.responseTime, x.leftOutUntil = d, time.Time{}
	}
}

// answered notes a correct usage answer.
func (m *members) answered(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if x := m.nodes[name]; x != nil {
		x.server, x.notServerUntil = true, time.Time{}
	}
}

// notServer leaves a node alone that answered undef in a dialect; first is
// false when that is known, or when a probe has found another dialect meanwhile.
func (m *members) notServer(name string, dialect fishjam.Dialect, now time.Time) (first bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	if x == nil || x.Dialect != dialect {
		return false
	}
	first = x.notServerUntil.IsZero()
	x.server, x.notServerUntil = false, now.Add(notServerFor)
	return first
}

// recordProbe notes what a node is.
func (m *members) recordProbe(name string, dialect fishjam.Dialect, fjord *fishjam.Info) {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	if x == nil {
		return
	}
	if !x.probed {
		x.leftOutUntil = time.Time{} // it was starting then
	}
	x.probed, x.Dialect, x.notServerUntil = true, dialect, time.Time{}
	if fjord != nil {
		x.Fjord, x.Address, x.Lives, x.info = true, fjord.Address, fjord.Lives, *fjord
	}
}

// listed notes whether the list of a member's rooms could be read. If not, the
// member is probed again.
func (m *members) listed(name string, read bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if x := m.nodes[name]; x != nil {
		x.roomsUnknown = !read
	}
}

// probedNone notes that a node speaks no dialect.
func (m *members) probedNone(name string, now time.Time) (first bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	if x == nil {
		return false
	}
	first = x.notServerUntil.IsZero()
	x.probed, x.Fjord, x.server, x.notServerUntil = true, false, false, now.Add(notServerFor)
	return first
}

// needsSecondProbe says, once on a link, that a node was probed and is not known to be a
// media server: it may not have started its services yet.
func (m *members) needsSecondProbe(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	if x == nil || x.reprobed || x.probeSettled() {
		return false
	}
	x.reprobed = true
	return true
}

// probeSettled says whether it is known of a linked node that it is a media server, and
// how to talk to it; true for nodes that are not linked.
func (m *members) probeSettled(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	return x == nil || x.probeSettled()
}

// runProbe serializes the probes of one link, and skips a probe when the member's kind and rooms
// are already known. probe reports whether it found a media server.
func (m *members) runProbe(ctx context.Context, name string, probe func() bool) {
	m.mu.Lock()
	x := m.nodes[name]
	m.mu.Unlock()
	if x == nil {
		return
	}
	select {
	case x.probing <- struct{}{}:
		defer func() { <-x.probing }()
	case <-ctx.Done():
		return
	}
	m.mu.Lock()
	needed := m.nodes[name] == x && (!x.identified || x.roomsUnknown || !x.notServerUntil.IsZero())
	m.mu.Unlock()
	if needed && probe() {
		m.mu.Lock()
		x.identified = true
		m.mu.Unlock()
	}
}

// isServer says whether a linked node has shown on this link that it is a media
// server. Of others, such as a shell that is busy, there is no reason to warn.
func (m *members) isServer(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	return x != nil && x.isServer()
}

func (x *member) isServer() bool { return x.Fjord || x.server }

func (x *member) probeSettled() bool { return x.Fjord || x.identified && x.server }

// needsProbe says whether it is time to find out what a node is.
func (m *members) needsProbe(name string, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	return x != nil && (!x.probed || x.roomsUnknown || !x.notServerUntil.IsZero() && !x.notServerUntil.After(now))
}

// find says how to talk to a linked node, left out or not.
func (m *members) find(name string) (fishjam.Remote, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.nodes[name]
	if x == nil {
		return fishjam.Remote{}, false
	}
	return x.Remote, true
}

// allFjord lists the linked Fjord members, left out or not, sorted.
func (m *members) allFjord() []string {
	var names []string
	for _, c := range m.list(func(x *member) bool { return x.Fjord }) {
		names = append(names, c.Node)
	}
	return names
}

// allMaybeFjord lists the linked Fjord members, and nodes that have not said yet what they
// are: a node may leave right after it has come. Others ignore what only Fjord understands.
func (m *members) allMaybeFjord() []string {
	var names []string
	for _, c := range m.list(func(x *member) bool { return x.Fjord || !x.probed }) {
		names = append(names, c.Node)
	}
	return names
}

// allAcceptKey says whether every linked media server accepts a key. A node that has not said
// yet what it is may be one. Nodes of the original tell nothing: originals says that they know the key, or no
// other of this node's either.
func (m *members) allAcceptKey(mark string, originals bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, x := range m.nodes {
		if !x.probed || x.Fjord && !slices.Contains(x.info.Keys, mark) || !x.Fjord && x.server && !originals {
			return false
		}
	}
	return true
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

// status lists all linked visible nodes, sorted.
func (m *members) status(now time.Time) []MemberStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := make([]MemberStatus, 0, len(m.nodes))
	for _, x := range m.nodes {
		list = append(list, MemberStatus{
			Node: x.Node, Server: x.server, NoServer: !x.server && !x.notServerUntil.IsZero(), Fjord: x.Fjord, Version: x.info.Version,
			Address: x.info.Address, Dialect: x.Dialect.String(), LeftOut: x.leftOutUntil.After(now),
		})
	}
	slices.SortFunc(list, func(a, b MemberStatus) int { return cmp.Compare(a.Node, b.Node) })
	return list
}
