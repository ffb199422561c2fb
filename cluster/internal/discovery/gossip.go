package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/cluster/internal/discovery/heartbeat"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
)

// Times of the strategy GOSSIP, as libcluster has them.
const (
	heartbeatMax = 5 * time.Second // pauses are random up to this
	// heardFor is how long a node that was heard is wanted.
	heardFor = 10 * time.Minute
	// maxHeard bounds the nodes: anybody can send packets.
	maxHeard = 1024
	// readWait is how long a read lasts before the strategy looks up.
	readWait = time.Second
)

// GossipOptions configure a Gossip. Self is required.
type GossipOptions struct {
	Self      string     // full name of this node
	Port      int        // default 45892
	ListenIP  netip.Addr // address of the socket; default 0.0.0.0
	Multicast netip.Addr // group; default 233.252.1.32
	Interface netip.Addr // address of the interface to send from and to join on; zero: the system's choice
	TTL       int        // of multicast packets, 0–255
	Broadcast bool       // send to 255.255.255.255 instead of the group
	Secret    string     // encrypts the packets; empty: plain
	// Strict dials a node only if its host resolves to the sender of its packet.
	Strict bool
	// Loopback says that only this machine reaches this node: then packets of others
	// are ignored, unless there is a secret.
	Loopback bool
	// Certified says that links are made with certificates: then a stranger who gets
	// dialled gains nothing.
	Certified bool
	Logger    *slog.Logger
}

// Gossip is the strategy GOSSIP: nodes that are heard by UDP multicast in the
// packets of libcluster's strategy of that name. IPv4 only, as there.
type Gossip struct {
	opts  GossipOptions
	codec heartbeat.Codec
	pause time.Duration // between two packets, at most
	// The senders whose packets are taken, and with Strict where names belong; of Run.
	senders *senders
	lookup  func(ctx context.Context, host string) ([]netip.Addr, error)
	warn    sync.Once
	trouble *logx.Repeats

	mu    sync.Mutex
	heard map[string]time.Time
	news  bool // heard has a node that was not published
}

// NewGossip makes the strategy.
func NewGossip(opts GossipOptions) *Gossip {
	opts.Port = cmp.Or(opts.Port, 45892)
	if !opts.ListenIP.IsValid() {
		opts.ListenIP = netip.IPv4Unspecified()
	}
	if !opts.Multicast.IsValid() {
		opts.Multicast = netip.AddrFrom4([4]byte{233, 252, 1, 32})
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	return &Gossip{
		opts: opts, codec: heartbeat.New(opts.Secret), trouble: logx.NewRepeats(opts.Logger), pause: heartbeatMax, heard: map[string]time.Time{},
		senders: &senders{reach: opts.reach(), addresses: machine.System{}.InterfaceAddrs, log: opts.Logger}, lookup: resolveHost,
	}
}

// reach says from how far packets are taken. Without a secret anybody can write them;
// those of nodes have crossed no more networks than ours do.
func (o GossipOptions) reach() reach {
	switch {
	case o.Secret != "":
		return reachAll
	case o.Loopback:
		return reachSelf
	case o.TTL <= 1:
		return reachAttached
	}
	return reachAll
}

// exposed says whether strangers can have this node dial them and get in without the
// cookie.
func (o GossipOptions) exposed() bool { return o.Secret == "" && !o.Loopback && !o.Certified }

// remedies is what the log says of that.
func (o GossipOptions) remedies() string {
	const text = "GOSSIP runs without a secret: whoever can send packets to this node can have it dial them, and so join without knowing the cookie. " +
		"Set FJ_DIST_GOSSIP_SECRET on all nodes, run links over TLS (FJ_DIST_TLS_CERT), or choose another FJ_DIST_STRATEGY_NAME"
	if o.Strict {
		return text
	}
	return text + "; FJ_DIST_GOSSIP_STRICT=true at least keeps packets from naming other hosts than the sender's"
}

// Name is GOSSIP.
func (*Gossip) Name() string { return "GOSSIP" }

// Run sends and listens until ctx is done. It fails when the socket cannot be
// opened.
func (g *Gossip) Run(ctx context.Context, publish func(Targets)) error {
	conn, err := g.open(ctx)
	if err != nil {
		return fmt.Errorf("open the gossip socket: %w", err)
	}
	defer func() { _ = conn.Close() }() // only read from and sent to
	if g.opts.exposed() {
		g.warn.Do(func() { g.opts.Logger.Warn(g.opts.remedies()) })
	}
	names := &origins{lookup: g.lookup, group: run.NewGroup(ctx, "gossip", g.opts.Logger), running: map[string]bool{}}
	defer func() { _ = names.group.StopAndWait(context.WithoutCancel(ctx)) }() // look-ups end with their context
	take := func(packet []byte, from net.Addr) {
		defer names.group.Recover("packet")
		g.take(packet, addressOf(from), names, time.Now())
	}
	next := time.Now()
	buffer := make([]byte, heartbeat.MaxSize)
	for ctx.Err() == nil {
		now := time.Now()
		if !next.After(now) {
			g.send(conn)
			next = now.Add(1 + rand.N(g.pause))
		}
		if g.forget(now) || g.isNews() {
			publish(g.targets())
		}
		_ = conn.SetReadDeadline(now.Add(min(next.Sub(now), readWait))) // it fails at the read then
		n, from, err := conn.ReadFrom(buffer)
		switch {
		case err == nil:
			take(buffer[:n], from)
		case errors.Is(err, net.ErrClosed):
			return err
		case isTimeout(err):
		default: // such as an ICMP error of an earlier packet
			time.Sleep(time.Millisecond)
		}
	}
	return nil
}

func isTimeout(err error) bool {
	var t net.Error
	return errors.As(err, &t) && t.Timeout()
}

// open binds the socket, which several nodes of a host share, and joins the group.
func (g *Gossip) open(ctx context.Context) (net.PacketConn, error) {
	lc := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var failed error
		err := raw.Control(func(fd uintptr) {
			failed = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
			if g.opts.Broadcast && failed == nil {
				failed = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_BROADCAST, 1)
			}
		})
		return errors.Join(err, failed)
	}}
	address := net.JoinHostPort(g.opts.ListenIP.String(), strconv.Itoa(g.opts.Port))
	conn, err := lc.ListenPacket(ctx, "udp4", address)
	if err != nil {
		return nil, err
	}
	if g.opts.Broadcast {
		return conn, nil
	}
	if err := g.join(conn); err != nil {
		return nil, errors.Join(fmt.Errorf("join %s: %w", g.opts.Multicast, err), conn.Close())
	}
	return conn, nil
}

func (g *Gossip) join(conn net.PacketConn) error {
	p := ipv4.NewPacketConn(conn)
	var via *net.Interface
	if g.opts.Interface.IsValid() {
		var err error
		if via, err = interfaceOf(g.opts.Interface); err != nil {
			return err
		}
		if g.opts.Interface.IsLoopback() {
			err = sendFrom(conn, g.opts.Interface)
		} else {
			err = p.SetMulticastInterface(via)
		}
		if err != nil {
			return err
		}
	}
	if err := p.JoinGroup(via, &net.UDPAddr{IP: g.opts.Multicast.AsSlice()}); err != nil {
		return err
	}
	return errors.Join(p.SetMulticastTTL(g.opts.TTL), p.SetMulticastLoopback(true))
}

// sendFrom chooses the interface of multicast packets by an IPv4 address, which also becomes their source.
// If loopback is chosen by its index, Linux uses another interface's address as the source. A machine
// without one then sends from 0.0.0.0, and receivers without a secret refuse the packets.
func sendFrom(conn net.PacketConn, addr netip.Addr) error {
	socket, ok := conn.(syscall.Conn)
	if !ok || !addr.Is4() {
		return fmt.Errorf("cannot send from %s", addr)
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) {
		failed = unix.SetsockoptInet4Addr(int(fd), unix.IPPROTO_IP, unix.IP_MULTICAST_IF, addr.As4())
	})
	return errors.Join(err, failed)
}

// interfaceOf finds the interface that has an address.
func interfaceOf(addr netip.Addr) (*net.Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	for i := range all {
		addrs, err := all[i].Addrs()
		if err != nil {
			continue
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Unmap() == addr {
				return &all[i], nil
			}
		}
	}
	return nil, fmt.Errorf("no interface has the address %s", addr)
}

func (g *Gossip) send(conn net.PacketConn) {
	to := g.opts.Multicast
	if g.opts.Broadcast {
		to = netip.AddrFrom4([4]byte{255, 255, 255, 255})
	}
	packet, err := g.codec.Encode(g.opts.Self)
	if err == nil {
		_, err = conn.WriteTo(packet, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, uint16(g.opts.Port))))
	}
	if err != nil {
		g.opts.Logger.Debug("gossip packet not sent", "error", err)
	}
}

// addressOf is the sender of a packet.
func addressOf(a net.Addr) netip.Addr {
	udp, ok := a.(*net.UDPAddr)
	if !ok {
		return netip.Addr{}
	}
	return udp.AddrPort().Addr().Unmap()
}

// take reads a packet.
func (g *Gossip) take(packet []byte, from netip.Addr, names *origins, now time.Time) {
	if !g.senders.allow(from, now) {
		return
	}
	name, err := g.codec.Decode(packet)
	switch {
	case err != nil:
		g.trouble.Log(slog.LevelWarn, from.String(), "gossip packet not understood; is the secret the same on all nodes? Those of other applications do no harm", "from", from)
	case name == g.opts.Self:
	case g.opts.Strict && !g.knows(name):
		g.check(names, name, g.senders.alike(from, now))
	default:
		g.confirm(name)
	}
}

func (g *Gossip) knows(name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, known := g.heard[name]
	return known
}

// confirm notes that a node was heard.
func (g *Gossip) confirm(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, known := g.heard[name]
	if !known && len(g.heard) >= maxHeard {
		return
	}
	g.heard[name] = time.Now()
	g.news = g.news || !known
}

// isNews says, once, whether a node was heard that is new.
func (g *Gossip) isNews() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer func() { g.news = false }()
	return g.news
}

// forget drops nodes that have not been heard for long and says whether there
// were any.
func (g *Gossip) forget(now time.Time) (any bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, last := range g.heard {
		if now.Sub(run.SilentSince(last)) > heardFor {
			delete(g.heard, name)
			any = true
		}
	}
	return any
}

func (g *Gossip) targets() Targets {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := Targets{Complete: true}
	for name := range g.heard {
		t.Nodes = append(t.Nodes, name)
	}
	return t
}
