package sip

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/media/roommix"
)

const (
	// closeTimeout is how long a node that stops waits for providers to confirm BYE and unregistration.
	closeTimeout = 2 * time.Second
	// maxContacted is how many addresses the agent remembers having sent to, each for contactedFor.
	maxContacted = 10_000
	contactedFor = time.Hour
)

// Agent is the node's SIP user agent. It opens its UDP port with the first component. Signaling
// runs on the agent's goroutines, because ending a call can take longer than a component may.
type Agent struct {
	IP     string // FJ_SIP_IP, the advertised address
	Port   int
	Logger *slog.Logger
	// FirstPort and LastPort are for audio. Zero means 21000 to 21101.
	FirstPort, LastPort int
	// TLS has the certificate with which Listen takes calls on TLSPort. nil means no such port.
	TLS     *tls.Config
	TLSPort int
	// Machine has the sockets. nil is the system.
	Machine machine.Machine
	// Advise adds the remedy to the error of Port, or of TLSPort if secure. It may be nil.
	Advise func(err error, secure bool) error

	listener atomic.Pointer[answerer] // nil: it takes no calls
	decoders roommix.Decoders

	udp          datagrams
	findSource   sync.Once
	sourceIP     netip.Addr
	unresponsive unresponsive
	busy         atomic.Int32 // lines

	// Tests replace the network.
	socket net.PacketConn
	dns    resolver
	dial   func(ctx context.Context, network, address string) (net.Conn, error)

	mu        sync.Mutex
	tasks     *run.Group // nil until it is open
	providers map[account]*provider
	exchanges map[string]*exchange // by Call-ID or incomingKey
	contacted map[netip.Addr]time.Time
}

// open is called with a.mu held.
func (a *Agent) open() (err error) {
	if a.tasks != nil {
		return nil
	}
	if a.socket == nil {
		if a.socket, err = a.listenUDP(netip.IPv4Unspecified(), a.Port); err != nil {
			return a.portError(overUDP, a.Port, err)
		}
		a.dns, a.dial = machineResolver{a.machine()}, a.dialTCP
	}
	a.udp = newDatagrams(a.socket, a.source())
	a.providers, a.exchanges, a.contacted = map[account]*provider{}, map[string]*exchange{}, map[netip.Addr]time.Time{}
	a.tasks = run.NewGroup(context.Background(), "sip", a.Logger)
	a.tasks.GoCritical("socket", func(context.Context) error {
		buffer := make([]byte, 65535)
		for {
			n, from, err := a.udp.read(buffer)
			if err != nil {
				return nil // closed
			}
			a.receiveDatagram(buffer[:n], from)
		}
	})
	return nil
}

func (a *Agent) receiveDatagram(data []byte, from link) {
	defer a.tasks.Recover("datagram")
	if a.listener.Load() != nil || a.admits(from.address.Addr(), data) {
		a.receive(data, from)
	}
}

// portError describes a signaling port that cannot be opened.
func (a *Agent) portError(transport string, port int, err error) error {
	err = fmt.Errorf("SIP port %d: %w", port, err)
	if a.Advise == nil {
		return err
	}
	return a.Advise(err, transport == overTLS)
}

// Close ends the agent after its components.
func (a *Agent) Close(ctx context.Context) error {
	a.mu.Lock()
	tasks, providers := a.tasks, slices.Collect(maps.Values(a.providers))
	a.mu.Unlock()
	if tasks == nil {
		return nil
	}
	wait := closeTimeout
	if deadline, ok := ctx.Deadline(); ok { // the tasks need the rest to end
		wait = min(wait, time.Until(deadline)/2)
	}
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for _, p := range providers {
		select {
		case <-p.done:
		case <-limited.Done():
		}
	}
	for l := a.listener.Load(); l != nil && l.active.Load() > 0 && limited.Err() == nil; {
		time.Sleep(10 * time.Millisecond)
	}
	_ = a.socket.Close() // which ends its reader
	return tasks.StopAndWait(ctx)
}

// admits decides before parsing: a datagram must come from a host that the agent has sent to, or
// contain one of its random Call-IDs, as does a BYE from another server of the provider.
func (a *Agent) admits(from netip.Addr, data []byte) bool {
	_, id, _ := bytes.Cut(data, []byte(callIDPrefix))
	id = id[:min(len(id), callIDRandom)]
	a.mu.Lock()
	defer a.mu.Unlock()
	at, ok := a.contacted[from]
	return ok && time.Since(at) < contactedFor || a.exchanges[callIDPrefix+string(id)] != nil
}

func (a *Agent) remember(to netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for address, at := range a.contacted {
		if len(a.contacted) < maxContacted && time.Since(at) < contactedFor {
			break
		}
		delete(a.contacted, address)
	}
	a.contacted[to] = time.Now()
}

// receive passes a message to the exchange with its Call-ID. It does not wait for that exchange.
func (a *Agent) receive(data []byte, from link) {
	m := parseMessage(data)
	if m == nil {
		return
	}
	caller := m.To().Params
	if _, ok := m.(*sip.Request); ok {
		caller = m.From().Params
	}
	key, callID := incomingKey(m, caller), m.CallID().Value()
	a.mu.Lock()
	e, known := a.exchanges[key]
	if !known && strings.HasPrefix(callID, callIDPrefix) {
		e = a.exchanges[callID]
	}
	a.mu.Unlock()
	switch m := m.(type) {
	case *sip.Response:
		if e != nil {
			e.offer(func() { e.onResponse(m) })
		}
	case *sip.Request:
		m.SetSource(from.address.String())
		if from.stream == nil && !m.Via().Params.Has("rport") { // RFC 3261 §18.2.2, RFC 3581 §4
			from.address = netip.AddrPortFrom(from.address.Addr(), portOf(m.Via(), from.transport))
		}
		if m.Method == sip.OPTIONS && from.stream != nil {
			from.stream.probed()
		}
		if l := a.listener.Load(); l != nil && !known && m.IsInvite() && tagOf(m.To().Params) == "" {
			l.invite(a, m, from, len(data))
		} else if e != nil && e.onRequest != nil {
			e.offer(func() { e.onRequest(m, from) })
		} else if l != nil && m.Method == sip.OPTIONS && tagOf(m.To().Params) == "" && !l.takesCalls(a) { // RFC 3261 §11.2
			_ = a.send(from, encodeResponse(m, sip.StatusServiceUnavailable, nil))
		} else if !m.IsAck() {
			_ = a.send(from, encodeResponse(m, statusOutsideCall(m), nil)) // it retransmits
		}
	}
}

func statusOutsideCall(m *sip.Request) int {
	switch {
	case m.Method == sip.NOTIFY, m.Method == sip.OPTIONS && tagOf(m.To().Params) == "":
		return sip.StatusOK
	case m.IsInvite() && tagOf(m.To().Params) == "":
		return sip.StatusTemporarilyUnavailable // a 6xx would also stop the account's other phones
	case slices.Contains(strings.Split(allowedMethods, ", "), string(m.Method)):
		return sip.StatusCallTransactionDoesNotExists
	}
	return sip.StatusMethodNotAllowed
}

// link is a hop with the connection to it.
type link struct {
	hop
	stream  *stream    // nil for UDP
	local   netip.Addr // at which a datagram has arrived, if that is known
	failure error      // why no connection could replace the closed stream
}

// isOpen is always true for UDP.
func (l link) isOpen() bool { return l.stream == nil || l.stream.ctx.Err() == nil }

// portOf is the port at which the sender of a request listens.
func portOf(via *sip.ViaHeader, transport string) uint16 {
	if transport == overTLS {
		return uint16(cmp.Or(via.Port, defaultTLSPort))
	}
	return uint16(cmp.Or(via.Port, defaultPort))
}

func (a *Agent) send(to link, data []byte) error {
	if to.failure != nil {
		return to.failure
	}
	if to.stream != nil {
		return to.stream.write(data)
	}
	a.remember(to.address.Addr())
	return a.udp.write(data, to)
}

// localAddress is where the far end of a link reaches this node. For a stream that this node
// has opened, it is the connection's own address, by which providers find and reuse it.
func (a *Agent) localAddress(l link) string {
	if l.stream != nil {
		return *l.stream.local.Load()
	}
	return net.JoinHostPort(a.IP, fmt.Sprint(a.Port))
}

func (a *Agent) via(l link) string {
	via := fmt.Sprintf("SIP/2.0/%s %s;rport", strings.ToUpper(l.transport), a.localAddress(l))
	if l.stream != nil {
		via += ";alias" // RFC 5923
	}
	return via
}
