package sfupeer

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// Impairment is what happens to datagrams in one direction.
type Impairment struct {
	Loss    float64       // share that is lost, 0–1
	Delay   time.Duration // of each
	Jitter  time.Duration // each is delayed by a random time up to this: they overtake each other
	Bitrate int           // bit/s that pass, 0: no limit
	Queue   time.Duration // what waits at most when Bitrate is exceeded; 0: 200 ms
}

// link returns an idle link with the impairment. In a simulation, stream alone decides which datagrams are lost.
func (i Impairment) link(stream uint64) *netem.Link {
	ms := func(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
	seed := uint64(1)
	if !testkit.Simulated() {
		seed = rand.Uint64()
	}
	l := &netem.Link{}
	l.Set(netem.Shape{
		Loss: 100 * i.Loss, Delay: ms(i.Delay), Jitter: ms(i.Jitter), Reorder: true,
		Kbps: float64(i.Bitrate) / 1000, Queue: ms(cmp.Or(i.Queue, 200*time.Millisecond)),
	}, seed, stream, time.Now())
	return l
}

// Path is a bad network: a UDP forwarder in front of a media socket that
// listens on 127.0.0.1 and tells clients the address of the forwarder.
type Path struct {
	t      testing.TB
	socket machine.UDPConn
	server netip.AddrPort

	mu      sync.Mutex
	links   [2]*netem.Link // up and down
	watch   func(down bool, datagram []byte)
	clients map[netip.AddrPort]machine.UDPConn
	spared  map[netip.AddrPort]machine.UDPConn
	closed  bool
	resume  time.Time      // the end of a stall
	held    []heldDatagram // by due time
	delayed sync.WaitGroup
	tasks   *run.Group
}

type heldDatagram struct {
	due  time.Time
	send func()
}

// Advertised is the address that a lab behind a Path must advertise.
const Advertised = "127.0.0.2"

// NewPath puts a bad network in front of a lab whose engine advertises
// Advertised. Nothing is impaired at first.
func NewPath(t testing.TB, l *Lab) *Path {
	t.Helper()
	return NewPathTo(t, l.Engine.MediaAddr())
}

// NewPathTo is NewPath for any media socket on 127.0.0.1.
func NewPathTo(t testing.TB, server netip.AddrPort) *Path {
	t.Helper()
	testkit.NeedLoopbackRange(t)
	socket, err := testkit.LocalMachine().ListenUDP(netip.AddrPortFrom(netip.MustParseAddr(Advertised), server.Port()))
	if err != nil {
		t.Fatal(err)
	}
	p := &Path{t: t, socket: socket, server: server, clients: map[netip.AddrPort]machine.UDPConn{}, tasks: run.NewGroup(context.Background(), "path", nil)}
	p.Impair(Impairment{}, Impairment{})
	p.tasks.Go("clients", p.fromClients)
	t.Cleanup(p.close)
	return p
}

// Impair changes both directions: up is from clients to the server.
func (p *Path) Impair(up, down Impairment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.links = [2]*netem.Link{up.link(0), down.link(1)}
}

// Stall holds back the datagrams of both directions for a time, as a client does whose process has stopped.
// Then they all enter the link, so Bitrate is how fast the client catches up, and Queue is its socket buffer.
func (p *Path) Stall(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resume = time.Now().Add(d)
}

// Spare exempts the clients that have sent something so far from Impair, Stall and Watch.
func (p *Path) Spare() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spared = maps.Clone(p.clients)
}

// Watch has each datagram shown to a function before anything happens to it;
// the function must not keep it. nil: no more.
func (p *Path) Watch(see func(down bool, datagram []byte)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watch = see
}

func (p *Path) close() {
	p.mu.Lock()
	p.closed = true
	_ = p.socket.Close()
	for _, c := range p.clients {
		_ = c.Close()
	}
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), Limit)
	defer cancel()
	if err := p.tasks.Wait(ctx); err != nil {
		p.t.Error(err)
	}
	p.delayed.Wait() // after the tasks, which add to it
}

func (p *Path) fromClients(context.Context) error {
	b := make([]byte, 2000)
	for {
		n, from, err := p.socket.ReadFromUDPAddrPort(b)
		if err != nil {
			return nil // closed
		}
		if c := p.client(from); c != nil {
			p.pass(from, 0, append([]byte(nil), b[:n]...), func(b []byte) { _, _ = c.WriteToUDPAddrPort(b, p.server) })
		}
	}
}

// client is the socket that stands for a client towards the server.
func (p *Path) client(from netip.AddrPort) machine.UDPConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.clients[from]; c != nil || p.closed {
		return c
	}
	c, err := testkit.LocalMachine().ListenUDP(netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		return nil
	}
	p.clients[from] = c
	p.tasks.Go("server", func(context.Context) error {
		b := make([]byte, 2000)
		for {
			n, _, err := c.ReadFromUDPAddrPort(b)
			if err != nil {
				return nil // closed
			}
			p.pass(from, 1, append([]byte(nil), b[:n]...), func(b []byte) { _, _ = p.socket.WriteToUDPAddrPort(b, from) })
		}
	})
	return c
}

// pass sends a datagram on, or not, or later.
func (p *Path) pass(client netip.AddrPort, direction int, b []byte, send func([]byte)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spared[client] != nil {
		send(b)
		return
	}
	if p.watch != nil {
		p.watch(direction == 1, b)
	}
	// The clock is read under the lock. A link would delay a datagram whose time is before the last one's.
	now := time.Now()
	stalled := max(p.resume.Sub(now), 0)
	delay, ok := p.links[direction].Transit(len(b), now.Add(stalled))
	if !ok {
		return
	}
	delay += stalled
	due, i := now.Add(delay), len(p.held)
	for i > 0 && p.held[i-1].due.After(due) {
		i--
	}
	p.held = slices.Insert(p.held, i, heldDatagram{due, func() { send(b) }})
	if delay == 0 {
		p.sendDue()
		return
	}
	p.delayed.Add(1)
	time.AfterFunc(delay, func() {
		defer p.delayed.Done()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.sendDue()
	})
}

// sendDue keeps the order of datagrams that are due at the same time, which timers do not. p.mu is held.
func (p *Path) sendDue() {
	for now := time.Now(); len(p.held) > 0 && !p.held[0].due.After(now); p.held = p.held[1:] {
		p.held[0].send()
	}
}
