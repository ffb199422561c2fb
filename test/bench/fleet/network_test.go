//go:build e2e

package fleet

import (
	"bytes"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// Clients and backends reach node i at 10.77.i.2 without delay. Nodes reach each other only at
// fd77::i:2, with an MTU of 1420: through the kernel without regions, else through this process.
const clientAddress = "10.77.0.1"

var (
	roundTrips = map[string]float64{"fra-iad": 80, "iad-syd": 200, "fra-syd": 250} // ms

	networkMu               sync.Mutex
	paths                   = map[string]*path{}
	machines                = map[netip.Addr]*node{}
	latePackets, allPackets atomic.Int64
)

// path is one direction between two regions, which all their nodes share.
type path struct {
	shape    netem.Shape
	link     netem.Link
	udp, tcp atomic.Int64 // bytes offered
	flying   chan flight
}

type flight struct {
	due  time.Time
	to   *os.File
	data []byte
}

func pathOf(from, to string) *path {
	networkMu.Lock()
	defer networkMu.Unlock()
	p := paths[from+"-"+to]
	if p == nil {
		p = &path{shape: netem.Shape{Queue: 100}, flying: make(chan flight, 1<<15)}
		p.link.Set(p.shape, 0, 0, time.Now())
		paths[from+"-"+to] = p
		go p.deliver()
	}
	return p
}

func shape(from, to string, change func(*netem.Shape)) {
	p := pathOf(from, to)
	networkMu.Lock()
	defer networkMu.Unlock()
	change(&p.shape)
	p.link.Set(p.shape, rand.Uint64(), 1, time.Now())
}

// distance sets all paths between regions: a factor of their RTT, and the loss in each direction.
func distance(factor, loss float64) {
	for pair, rtt := range roundTrips {
		set := func(s *netem.Shape) { s.Delay, s.Loss = factor*rtt/2, loss }
		shape(pair[:3], pair[4:], set)
		shape(pair[4:], pair[:3], set)
	}
}

func applyWAN() { distance(number("DISTANCE", 1), number("LOSS", 1)) }

func (p *path) send(to *os.File, packet []byte) {
	if packet[6] == unix.IPPROTO_TCP {
		p.tcp.Add(int64(len(packet)))
	} else {
		p.udp.Add(int64(len(packet)))
	}
	networkMu.Lock()
	defer networkMu.Unlock()
	now := time.Now()
	const addedByTransit = 28 // the packet has its headers already
	delay, passes := p.link.Transit(len(packet)-addedByTransit, now)
	if !passes {
		return
	}
	select {
	case p.flying <- flight{now.Add(delay), to, bytes.Clone(packet)}:
	default:
	}
}

func (p *path) deliver() {
	for f := range p.flying {
		time.Sleep(time.Until(f.due))
		if allPackets.Add(1); time.Since(f.due) > 50*time.Millisecond {
			latePackets.Add(1)
		}
		_, _ = f.to.Write(f.data)
	}
}

var startRouter = sync.OnceFunc(func() {
	shell(`ip addr add %s/32 dev lo; sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
		echo nameserver %[1]s > resolv.conf; mount --bind resolv.conf /etc/resolv.conf`, clientAddress)
	c, err := net.ListenPacket("udp", clientAddress+":53")
	must(err)
	go serveDNS(c)
})

// serveDNS answers every AAAA query with the nodes that run.
func serveDNS(c net.PacketConn) {
	for b := make([]byte, 1500); ; {
		size, from, err := c.ReadFrom(b)
		if err != nil || size < 17 {
			return
		}
		end := 12 + bytes.IndexByte(b[12:], 0) + 5
		reply := append([]byte{b[0], b[1], 0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, b[12:end]...)
		networkMu.Lock()
		for addr, n := range machines {
			if b[end-3] == 28 && n.runs.Load() {
				reply = append(append(reply, 0xc0, 12, 0, 28, 0, 1, 0, 0, 0, 1, 0, 16), addr.AsSlice()...)
				reply[7]++
			}
		}
		networkMu.Unlock()
		_, _ = c.WriteTo(reply, from)
	}
}

func (n *node) connectNetwork(i int) {
	startRouter()
	shell(`n=%s; i=%d; ip netns add $n; ip link add v$n type veth peer name eth0 netns $n; ip addr add 10.77.$i.1/24 dev v$n; ip link set v$n up
		printf '%%s\n' "addr add 10.77.$i.2/24 dev eth0" "link set eth0 up" "link set lo up" "route add default via 10.77.$i.1" | ip -n $n -b -`, n.name, i)
	if n.region == "" {
		shell(`n=%s; i=%d; ip addr add fd77::$i:1/112 dev v$n nodad; ip -n $n addr add fd77::$i:2/112 dev eth0 nodad
			ip -n $n route add fd77::/16 via fd77::$i:1 mtu 1420`, n.name, i)
	} else {
		tun, err := netem.OpenTUN("wg0")
		must(err)
		n.tun = tun
		shell(`n=%s; ip link set wg0 netns $n; ip -n $n link set wg0 mtu 1420 txqueuelen 10000 up; ip -n $n addr add %s/128 dev wg0 nodad
			ip -n $n route add fd77::/16 dev wg0 congctl %s`, n.name, n.private, env("TCP", "cubic"))
		go n.route()
	}
	networkMu.Lock()
	defer networkMu.Unlock()
	machines[n.private] = n
}

func (n *node) route() {
	for b := make([]byte, 2048); ; {
		size, err := n.tun.Read(b)
		if err != nil {
			return
		}
		networkMu.Lock()
		to := machines[netip.AddrFrom16([16]byte(b[24:40]))]
		networkMu.Unlock()
		if to != nil && size > 40 {
			pathOf(n.region, to.region).send(to.tun, b[:size])
		}
	}
}
