// Package simnet is an IPv4 network in memory, for tests under testing/synctest. Its hosts have TCP and
// UDP sockets, a firewall and a disk that can stall. Its links have the delay, loss and bandwidth of netem.
//
// TCP retransmits with exponential backoff, and has a bounded buffer. It has no congestion control and no keepalive.
package simnet

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// Network connects hosts. One mutex guards all of its state, and no goroutine holds it while it waits.
type Network struct {
	mu    sync.Mutex
	seed  uint64
	shape netem.Shape // of links that SetLink has not changed
	hosts map[netip.Addr]*Host
	links map[[2]*Host]*link
}

// link is one direction between two hosts.
type link struct {
	netem.Link

	delay        time.Duration
	stalledUntil time.Time
}

// New makes a network whose links have one shape. The seed decides which packets are lost.
func New(seed uint64, shape netem.Shape) *Network {
	return &Network{
		seed: seed, shape: shape, hosts: map[netip.Addr]*Host{}, links: map[[2]*Host]*link{},
	}
}

func loopback() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 1}) }

// Host is a machine with one address, and a loopback interface.
type Host struct {
	Addr netip.Addr

	network          *Network
	rules            []rule
	watch            func(Packet, time.Time)
	ports            map[port]any // *listener or *UDPConn
	lastPort         uint16
	diskUsed         uint64
	diskFailure      error
	diskStalledUntil time.Time
	syncLatency      atomic.Int64
	mounts           sync.Map // has folders as its keys
}

// AddHost adds a machine.
func (n *Network) AddHost(addr netip.Addr) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := &Host{Addr: addr, network: n, ports: map[port]any{}}
	n.hosts[addr] = h
	return h
}

// Packet is what a firewall rule sees.
type Packet struct {
	From, To netip.AddrPort
	UDP      bool
	Size     int    // of the payload
	Datagram []byte // only of UDP; the sender may reuse it after the call
}

type rule struct {
	matches func(Packet) bool
	reject  bool
}

// Drop silently drops the incoming and outgoing packets that match, until ClearRules.
func (h *Host) Drop(matches func(Packet) bool) { h.addRule(rule{matches: matches}) }

// Reject is Drop that resets TCP connections.
func (h *Host) Reject(matches func(Packet) bool) { h.addRule(rule{matches: matches, reject: true}) }

func (h *Host) addRule(r rule) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.rules = append(h.rules, r)
}

// ClearRules removes the rules of this host. TCP connections continue with their next retransmission.
func (h *Host) ClearRules() {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.rules = nil
}

// Watch calls arrives when a packet leaves that will reach this host, with the time at which it will.
// That function must not use the network.
func (h *Host) Watch(arrives func(p Packet, at time.Time)) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.watch = arrives
}

// SetLink changes the direction from this host to another.
func (h *Host) SetLink(to *Host, shape netem.Shape) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.linkTo(to).set(shape, h, to)
}

// StallLink holds back the packets in both directions for a time, and then delivers all of them.
func (h *Host) StallLink(other *Host, d time.Duration) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	until := time.Now().Add(d)
	h.linkTo(other).stalledUntil, other.linkTo(h).stalledUntil = until, until
}

// StallDisk holds back the commits of the host's programs for a time.
func (h *Host) StallDisk(d time.Duration) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.diskStalledUntil = time.Now().Add(d)
}

// DiskSize is that of every host's disk, in bytes.
const DiskSize = 100 << 30

// SetDisk sets the free space that the host reports, and the error of all commits. Files take no space.
func (h *Host) SetDisk(free uint64, failure error) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	h.diskUsed, h.diskFailure = DiskSize-free, failure
}

func (h *Host) linkTo(to *Host) *link {
	l := h.network.links[[2]*Host{h, to}]
	if l == nil {
		l = &link{}
		if h == to {
			l.set(netem.Shape{}, h, to)
		} else {
			l.set(h.network.shape, h, to)
		}
		h.network.links[[2]*Host{h, to}] = l
	}
	return l
}

func (l *link) set(shape netem.Shape, from, to *Host) {
	stream := uint64(from.Addr.As4()[3])<<8 | uint64(to.Addr.As4()[3])
	l.Set(shape, from.network.seed, stream, time.Now())
	l.delay = time.Duration(shape.Delay * float64(time.Millisecond))
}

// outcome is what happens to a packet.
type outcome int

const (
	delivered outcome = iota
	lost              // at random, so the next one may pass
	dropped           // by a rule
	rejected
)

// transmit returns when a packet arrives.
func (h *Host) transmit(to *Host, p Packet) (time.Time, outcome) {
	if h != to {
		for _, r := range slices.Concat(h.rules, to.rules) {
			if matches := r.matches(p); matches && r.reject {
				return time.Time{}, rejected
			} else if matches {
				return time.Time{}, dropped
			}
		}
	}
	l, now := h.linkTo(to), time.Now()
	takes, ok := l.Transit(p.Size, now)
	if !ok {
		return time.Time{}, lost
	}
	if l.stalledUntil.After(now) {
		now = l.stalledUntil
	}
	if to.watch != nil {
		to.watch(p, now.Add(takes))
	}
	return now.Add(takes), delivered
}

// route returns the host that has an address, or nil, and the source address of packets to it.
func (h *Host) route(to netip.Addr) (*Host, netip.Addr) {
	if to.IsLoopback() || to.IsUnspecified() {
		return h, loopback()
	}
	return h.network.hosts[to], h.Addr
}

// signal wakes the goroutines that wait for a change of a socket. Network.mu guards it.
type signal struct{ changed chan struct{} }

func (s *signal) notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// wait releases mu until notify, or until the earliest of the times that are not zero.
func (s *signal) wait(mu *sync.Mutex, times ...time.Time) {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed := s.changed
	mu.Unlock()
	defer mu.Lock()
	if times = slices.DeleteFunc(times, time.Time.IsZero); len(times) == 0 {
		<-changed
		return
	}
	timer := time.NewTimer(time.Until(slices.MinFunc(times, time.Time.Compare)))
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	}
}

func expired(deadline time.Time) bool { return !deadline.IsZero() && !deadline.After(time.Now()) }
