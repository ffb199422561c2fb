package node

import (
	"container/list"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node/dist"
)

// The accept loop rests for acceptPause after an error, such as running out of
// file descriptors, and logs each acceptLogEvery-th in a row.
const (
	acceptPause    = 100 * time.Millisecond
	acceptLogEvery = 100
)

// acceptLoop accepts until the listener is closed. Each connection gets a
// goroutine of its own; nothing a peer does delays the next one.
func (n *Node) acceptLoop(ctx context.Context, listener net.Listener) error {
	for failures := 0; ; {
		conn, err := listener.Accept()
		switch {
		case err == nil:
			failures = 0
			n.receive(conn)
		case errors.Is(err, net.ErrClosed) || ctx.Err() != nil:
			return nil
		default:
			if failures++; failures%acceptLogEvery == 1 {
				n.log.Error("accepting connections fails", "address", listener.Addr().String(), "error", err)
			}
			run.Sleep(ctx, acceptPause)
		}
	}
}

// receive starts the handshake of an accepted connection.
func (n *Node) receive(conn net.Conn) {
	pending := n.pending.add(conn)
	ok := n.group.GoOwned("handshake", nil, func(ctx context.Context) error {
		l, peer, err := n.respond(ctx, pending)
		n.pending.remove(pending)
		if err != nil {
			_ = conn.Close() // the handshake failed, which is logged
			return nil
		}
		return n.serve(l, peer)
	})
	if !ok {
		n.pending.remove(pending)
		_ = conn.Close() // the node is stopping
	}
}

// respond runs the handshake as the accepting side.
func (n *Node) respond(ctx context.Context, pending *pendingConn) (*link, dist.Peer, error) {
	ctx, cancel := context.WithTimeout(ctx, n.opts.SetupTime)
	defer cancel()
	a := &arbiter{node: n, pending: pending, order: n.reg.nextOrder()}
	succeeded := false
	defer func() { // also after a panic, or the peer's name would stay taken
		if succeeded {
			return
		}
		if a.link != nil {
			n.reg.remove(a.link)
		}
		a.release()
		n.pending.remove(pending)
		_ = pending.conn.Close() // the handshake failed
	}()
	peer, err := n.handshake(ctx, a)
	if err == nil {
		succeeded = true
		return a.link, peer, nil
	}
	level := slog.LevelWarn
	if a.name == "" && !isTLSFailure(err) || isExpected(err) {
		level = slog.LevelDebug
	}
	n.log.Log(ctx, level, "incoming connection failed", "node", a.name,
		"address", pending.conn.RemoteAddr().String(), "reason", ReasonOf(err), "error", n.tls.advise(err))
	return nil, peer, err
}

// handshake runs the handshakes, that of TLS first.
func (n *Node) handshake(ctx context.Context, a *arbiter) (dist.Peer, error) {
	conn, err := n.tls.accept(ctx, a.pending.conn)
	if err != nil {
		return dist.Peer{}, err
	}
	a.conn = conn
	peer, err := dist.Respond(ctx, conn, n.local(), a)
	if err != nil {
		return peer, handshakeError(a.name, err)
	}
	return peer, nil
}

// isTLSFailure says that a peer without a name was a node all the same, one whose
// operator looks for the reason.
func isTLSFailure(err error) bool {
	return errors.Is(err, ErrCertificate) || errors.Is(err, ErrCertificateRefused) || errors.Is(err, ErrTLSMismatch)
}

// isExpected says that a failed handshake is nothing to look after: simultaneous
// connects, peers that gave up, the end of this node. (So are the port scanners,
// which send no name.)
func isExpected(err error) bool {
	for _, kind := range []error{ErrNameRefused, ErrClosedByPeer, ErrLeaving, errLost} {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// arbiter decides about one incoming connection.
type arbiter struct {
	node    *Node
	pending *pendingConn
	conn    net.Conn // of the handshake: that of pending, or TLS on top of it
	order   uint64
	name    string
	told    dist.Status
	counted bool  // as incoming in the registry
	link    *link // admitted
}

// Arbitrate gives the status for the peer's name.
func (a *arbiter) Arbitrate(name string, _ dist.Flags) dist.Status {
	a.name = name
	if a.node.opts.Allow != nil && !a.node.opts.Allow(name, a.pending.addr) {
		a.told = dist.StatusNotAllowed
		return a.told
	}
	a.told = a.node.reg.arbitrate(name)
	a.counted = a.told != dist.StatusNOK && a.told != dist.StatusNotAllowed
	return a.told
}

// Authenticated admits the connection, which ends the link it replaces.
func (a *arbiter) Authenticated(ctx context.Context, peer dist.Peer) error {
	a.node.pending.remove(a.pending)
	l := a.node.newLink(peer.Name, a.conn)
	l.told, l.order = a.told, a.order
	if err := a.node.reg.admit(ctx, l); err != nil {
		return err
	}
	a.link = l
	a.release()
	return nil
}

// release ends the handshake's count as incoming.
func (a *arbiter) release() {
	if a.counted {
		a.counted = false
		a.node.reg.release(a.name)
	}
}

// NewName names a peer that has a host but no name (erl -sname undefined), as
// OTP does: 64 random bits in base 36. No other link can have that name, so
// there is nothing to arbitrate.
func (a *arbiter) NewName(host string, flags dist.Flags) (name string, creation uint32, ok bool) {
	name = randomAlive() + "@" + host
	if _, err := ParseName(name); err != nil || a.Arbitrate(name, flags) != dist.StatusOK {
		return "", 0, false
	}
	return name, randomCreation(), true
}

func randomAlive() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return strconv.FormatUint(binary.BigEndian.Uint64(b[:]), 36)
}

// Bounds of connections that have not proved that they know the cookie. When
// one more comes, the oldest is closed: a real handshake takes milliseconds, so
// the oldest is one that idles. Loopback has no bound of its own, since a whole
// cluster may run on one host.
const (
	maxPendingConns      = 256
	maxPendingPerAddress = 64
)

// pendingConn is a connection in its handshake.
type pendingConn struct {
	conn net.Conn
	addr netip.Addr
	at   *list.Element // nil when it was removed; guarded by pendingConns.mu
}

// pendingConns are all of them, the oldest first.
type pendingConns struct {
	mu    sync.Mutex
	list  *list.List
	count map[netip.Addr]int
}

func newPendingConns() *pendingConns {
	return &pendingConns{list: list.New(), count: map[netip.Addr]int{}}
}

// add adds a connection and closes the oldest when there are too many.
func (b *pendingConns) add(conn net.Conn) *pendingConn {
	g := &pendingConn{conn: conn}
	if tcp, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		g.addr = tcp.AddrPort().Addr().Unmap()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count[g.addr] >= maxPendingPerAddress && !g.addr.IsLoopback() {
		b.closeOldest(func(old *pendingConn) bool { return old.addr == g.addr })
	}
	if b.list.Len() >= maxPendingConns {
		b.closeOldest(func(*pendingConn) bool { return true })
	}
	g.at = b.list.PushBack(g)
	b.count[g.addr]++
	return g
}

// closeOldest closes the oldest connection for which match holds. Call with mu held.
func (b *pendingConns) closeOldest(match func(*pendingConn) bool) {
	for e := b.list.Front(); e != nil; e = e.Next() {
		if g := e.Value.(*pendingConn); match(g) {
			b.removeLocked(g)
			_ = g.conn.Close() // its handshake sees that
			return
		}
	}
}

// remove removes a connection whose handshake is over; twice does no harm.
func (b *pendingConns) remove(g *pendingConn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeLocked(g)
}

func (b *pendingConns) removeLocked(g *pendingConn) {
	if g.at == nil {
		return
	}
	b.list.Remove(g.at)
	g.at = nil
	if b.count[g.addr]--; b.count[g.addr] <= 0 {
		delete(b.count, g.addr)
	}
}

// size is their number.
func (b *pendingConns) size() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.list.Len()
}
