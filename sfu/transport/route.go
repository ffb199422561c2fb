package transport

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/turn"
)

// Route is one way to a client: its UDP address, or its TURN allocation over
// UDP or TCP.
type Route struct {
	socket    *Socket
	addr      netip.AddrPort   // the client's; of UDP
	localAddr *localAddr       // the address of ours that the client sends to; nil: there is only one
	stream    *stream          // TCP; nil: UDP
	relay     *turn.Allocation // nil: direct
	name      sockaddr         // addr, for the kernel
	singly    atomic.Int64     // until when packets are sent one by one; 0: the kernel has refused nothing
	owner     atomic.Pointer[Session]
	listed    atomic.Bool // see Socket.establish

	checked   atomic.Pointer[generation] // whose credentials the newest check had
	nominated atomic.Pointer[generation] // the same of the newest that nominated the route, or found it in use
	heard     atomic.Int64               // when something authentic came last
	trial     atomic.Pointer[trial]      // nil: the client is known to receive here

	rival *Route // of a session that says the address is its client's; guarded by socket.mu
}

// routeSilence is how long the route in use may be silent while the client is
// heard on another one: longer than browsers leave the path that they use
// without a check.
const routeSilence = 3 * time.Second

// consentLimit is how long anything is sent to a client that is silent (RFC 7675
// §5.1). Browsers check their path every few seconds.
const consentLimit = 30 * time.Second

// lost reports whether the route is gone or silent.
func (r *Route) lost() bool {
	return r.relay != nil && !r.relay.Alive() || r.socket.silence(r.heard.Load()) > r.socket.options.routeSilence
}

// consented reports whether the client was heard on the route lately.
func (r *Route) consented() bool {
	return r.socket.silence(r.heard.Load()) <= r.socket.options.consentLimit
}

func newRoute(s *Socket, addr netip.AddrPort, v via) *Route {
	return &Route{socket: s, addr: addr, localAddr: v.localAddr, stream: v.stream, name: newSockaddr(addr, s.portOf(v.localAddr).six)}
}

// newDirect is the route to a UDP address that anybody may have named.
func newDirect(s *Socket, addr netip.AddrPort, at *localAddr) *Route {
	r := newRoute(s, addr, via{localAddr: at})
	r.trial.Store(&trial{})
	return r
}

func (r *Route) port() *udpPort { return r.socket.portOf(r.localAddr) }

// from reports whether the client sends to an address of ours, as before.
func (r *Route) from(h *localAddr) bool {
	return r.localAddr == h || r.localAddr != nil && h != nil && r.localAddr.addr == h.addr
}

// seen is the address that the client's ICE checks come from: the relayed one
// under TURN.
func (r *Route) seen() netip.AddrPort {
	if r.relay != nil {
		return r.relay.Relayed
	}
	return r.addr
}

// Relayed reports whether the route goes through TURN.
func (r *Route) Relayed() bool { return r.relay != nil }

// Protocol is what carries the route: "udp", "tcp", or "tls", which is TLS over TCP.
func (r *Route) Protocol() string {
	switch {
	case r.stream == nil:
		return "udp"
	case r.stream.isPlain():
		return "tcp"
	}
	return "tls"
}

// isLastResort reports whether the route is over TLS or on the HTTPS port, which is for clients without UDP.
func (r *Route) isLastResort() bool { return r.stream != nil && r.stream.conn != r.stream.under }

// headroom is how many bytes come before each packet.
func (r *Route) headroom() int {
	if r.relay != nil {
		return turn.ChannelHeader
	}
	return 0
}

// send sends one packet, in front of which there are headroom bytes that may
// be written. What cannot be sent is lost.
func (r *Route) send(framed []byte, c content) {
	packet := framed[r.headroom():]
	switch channel := r.channel(); {
	case r.relay == nil:
		r.write(packet, c)
	case channel != 0:
		turn.PutChannel(framed, channel, len(packet))
		r.write(framed, c)
	case r.relay.Alive():
		if m, err := turn.Data(netip.AddrPortFrom(r.relay.Relayed.Addr(), r.socket.LocalAddr().Port()), packet); err == nil {
			r.write(m, c)
		}
	}
}

func (r *Route) channel() uint16 {
	if r.relay == nil || !r.relay.Alive() {
		return 0
	}
	return r.relay.Channel()
}

func (r *Route) write(b []byte, c content) {
	if r.stream != nil {
		r.stream.write(b, c)
		return
	}
	r.writeUDP(b)
}

// joins reports whether the kernel takes several packets in one message.
func (r *Route) joins() bool {
	if r.socket == nil || !r.socket.trains {
		return false
	}
	until := r.singly.Load()
	return until == 0 || r.socket.Now() > until
}

// Prefetch reads what sending to the client needs into the CPU's cache. The result means nothing.
func (c *Session) Prefetch() uint64 {
	r := c.route.Load()
	if r == nil {
		return 0
	}
	n := uint64(r.singly.Load())
	if r.relay != nil {
		n += uint64(r.relay.Channel())
	}
	return n
}
