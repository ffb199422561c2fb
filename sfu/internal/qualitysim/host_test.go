package qualitysim

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/stun/v4"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// The models count time in whole milliseconds since the start of the call, and rates in bit/s.
type millis = int64

var serverAddr = netip.MustParseAddrPort("192.0.2.1:5000")

type datagram struct {
	due   time.Time
	from  netip.AddrPort
	bytes []byte
}

// network is the server's machine and its media socket, both in memory.
type network struct {
	machine.Machine
	net.PacketConn
	inbox chan datagram
	mu    sync.Mutex // of the hosts' downlinks
	hosts []*host
}

func (n *network) ListenUDP(netip.AddrPort) (machine.UDPConn, error) { return n, nil }
func (n *network) LocalAddr() net.Addr                               { return net.UDPAddrFromAddrPort(serverAddr) }
func (n *network) Close() error                                      { close(n.inbox); return nil }

func (n *network) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	d, ok := <-n.inbox
	if !ok {
		return 0, d.from, net.ErrClosed
	}
	return copy(b, d.bytes), d.from, nil
}

func (n *network) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[to.Port()-1].down.carry(serverAddr, slices.Clone(b))
	return len(b), nil
}

// direction is one half of a host's link.
type direction struct {
	netem.Link
	inFlight []datagram // by due time
	delay    float64    // smoothed, in ms
	offered  int        // bytes
}

func (d *direction) carry(from netip.AddrPort, b []byte) {
	now := time.Now()
	d.offered += len(b) + udpHeaders
	delay, ok := d.Transit(len(b), now)
	if !ok {
		return
	}
	d.delay += (delay.Seconds()*1000 - d.delay) / 64
	due, at := now.Add(delay), len(d.inFlight)
	for at > 0 && d.inFlight[at-1].due.After(due) {
		at--
	}
	d.inFlight = slices.Insert(d.inFlight, at, datagram{due, from, b})
}

func (d *direction) arrivals(now time.Time) (due []datagram) {
	n := 0
	for n < len(d.inFlight) && !d.inFlight[n].due.After(now) {
		n++
	}
	due, d.inFlight = d.inFlight[:n:n], d.inFlight[n:]
	return due
}

const (
	udpHeaders  = 28
	icePassword = "the-password-of-the-client"
)

// client is a model of a browser.
type client interface {
	step(now millis)
	takeRTP(p *rtp.Packet, now millis)
	takeRTCP(p rtcp.Packet, now millis)
}

// host connects a client to its session on the server. It skips DTLS.
type host struct {
	forward.Side
	t        *testing.T
	network  *network
	addr     netip.AddrPort
	link     *forward.Link
	client   client
	up, down direction
	events   chan forward.Event

	sealer     *srtp.Sealer
	opener     *srtp.Opener
	out, in    *srtp.Control
	lastPacket rtp.Packet
}

func (*host) Ready()                  {}
func (*host) Confirmed(int)           {}
func (*host) Post(f func())           { f() }
func (h *host) Media(e forward.Event) { h.events <- e }
func (h *host) Failed(err error)      { h.t.Error(err) }
func (h *host) Fail(err error)        { h.t.Error(err) }

func (h *host) check(err error) {
	if err != nil {
		h.t.Helper()
		h.t.Fatal(err)
	}
}

func (n *network) addHost(t *testing.T, socket *transport.Socket, node *forward.Node) *host {
	h := &host{t: t, network: n, events: make(chan forward.Event, 64)}
	n.hosts = append(n.hosts, h)
	h.addr = netip.AddrPortFrom(netip.MustParseAddr("192.0.2.2"), uint16(len(n.hosts)))
	h.up.Set(netem.Shape{}, 0, 0, time.Now())
	h.down.Set(netem.Shape{}, 0, 0, time.Now())
	h.link = node.NewLink(forward.Options{Adaptive: true, DelaysAudio: true}, &forward.Meter{}, h)
	h.Side = h.link.Side
	session, err := socket.NewSession(h.addr.String(), h)
	h.check(err)
	h.link.Attach(session)

	material := make([]byte, srtp.AEADAES128.MaterialSize())
	keys, _, err := srtp.AEADAES128.Split(material)
	h.check(err)
	h.sealer, err = srtp.NewSealer(keys)
	h.check(err)
	h.opener, err = srtp.NewOpener(keys)
	h.check(err)
	h.out, err = srtp.NewControl(keys, nil)
	h.check(err)
	h.in, err = srtp.NewControl(keys, nil)
	h.check(err)
	h.check(session.Import(append([]byte{0, byte(srtp.AEADAES128)}, material...), transport.Inherited{}))
	h.check(session.StartSending(nil))

	local, err := session.Answer(transport.Remote{Fragment: "client", Password: icePassword, Fingerprint: "sha-256 AA" + strings.Repeat(":AA", 31)})
	h.check(err)
	h.sendSTUN(local.Password, stun.TransactionID, stun.BindingRequest, stun.NewUsername(local.Fragment+":client"), stun.RawAttribute{Type: stun.AttrUseCandidate})
	return h
}

func (h *host) sendSTUN(password string, parts ...stun.Setter) {
	h.up.carry(h.addr, stun.MustBuild(append(parts, stun.NewShortTermIntegrity(password), stun.Fingerprint)...).Raw)
}

func (h *host) sendRTCP(packet []byte, err error) {
	h.check(err)
	sealed, err := h.out.Seal(nil, packet)
	h.check(err)
	h.up.carry(h.addr, sealed)
}

// roundTrip stands for what a browser measures with RTCP reports, in ms.
func (h *host) roundTrip() float64 {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	return h.up.delay + h.down.delay
}

func (h *host) step(now millis, clock time.Time) {
	h.network.mu.Lock()
	arrived := h.down.arrivals(clock)
	h.network.mu.Unlock()
	for _, d := range arrived {
		h.receive(d.bytes, now)
	}
	h.client.step(now)
	for _, d := range h.up.arrivals(clock) {
		h.network.inbox <- d
	}
}

// receive tells the protocols apart as RFC 7983 does.
func (h *host) receive(b []byte, now millis) {
	switch {
	case stun.IsMessage(b):
		m := &stun.Message{Raw: b}
		if h.check(m.Decode()); m.Type == stun.BindingRequest {
			h.sendSTUN(icePassword, m, stun.BindingSuccess)
		}
	case b[1] >= 192 && b[1] < 224:
		plain, err := h.in.Open(b)
		h.check(err)
		packets, err := rtcp.Unmarshal(plain)
		h.check(err)
		for _, p := range packets {
			h.client.takeRTCP(p, now)
		}
	default:
		size, err := rtp.HeaderLength(b)
		h.check(err)
		plain, err := h.opener.Open(b, size)
		h.check(err)
		h.check(h.lastPacket.Set(plain))
		h.client.takeRTP(&h.lastPacket, now)
	}
}
