package transport

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/pion/stun/v4"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	forwardDialLimit = 2 * time.Second // for each address
	// forwardBuffer is small, so that a slow client's backlog stays at the media node, which can drop video.
	forwardBuffer = 128 << 10
	// routeMark precedes the sealed addresses in a user name. Its digit is the version of their format.
	routeMark = ".1."
)

// forwarder passes a TURN connection to the node that made its credentials. The user name has that
// node's addresses, sealed with a key of the cluster, so nodes share no state and a client cannot
// choose the destination.
type forwarder struct {
	seal cipher.AEAD
	// preface signs the first message of a forwarded connection. Such a connection is never forwarded
	// again, which rules out loops through a load balancer.
	preface    stun.MessageIntegrity
	name       string
	direct     netip.AddrPort
	publicPort uint16
	quietUntil atomic.Int64 // limits warnings
}

// Forward lets sockets with the same secret share a host name for TURN over TLS. Each passes on the
// connections of users whose name ends with another's UserSuffix. The others reach this one at direct,
// which may be zero, or else at publicPort of its preferred address.
func (s *Socket) Forward(secret, name string, direct netip.AddrPort, publicPort uint16) error {
	keys, err := hkdf.Key(sha256.New, []byte(secret), nil, "fjord turn forwarding", 64)
	if err != nil {
		return err
	}
	block, err := aes.NewCipher(keys[:32])
	if err != nil {
		return err
	}
	seal, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return err
	}
	s.forwarder.Store(&forwarder{seal: seal, preface: keys[32:], name: name, direct: direct, publicPort: publicPort})
	return nil
}

// UserSuffix belongs at the end of each TURN user name. It is empty without Forward.
func (s *Socket) UserSuffix() string {
	f := s.forwarder.Load()
	if f == nil {
		return ""
	}
	public := netip.AddrPortFrom(s.Candidate().Addr(), f.publicPort)
	route := public.String()
	if f.direct.IsValid() && f.direct != public {
		route = f.direct.String() + " " + route
	}
	return routeMark + base64.RawURLEncoding.EncodeToString(f.seal.Seal(nil, nil, []byte(route), nil))
}

// route returns the addresses in a user name, if they are authentic.
func (f *forwarder) route(username string) []string {
	at := strings.LastIndex(username, routeMark)
	if at < 0 {
		return nil
	}
	sealed, err := base64.RawURLEncoding.DecodeString(username[at+len(routeMark):])
	if err != nil {
		return nil
	}
	route, err := f.seal.Open(nil, nil, sealed, nil)
	if err != nil {
		return nil
	}
	return strings.Fields(string(route))
}

// intercept sees each message of a stream without an allocation, and reports whether it has consumed it.
// If the message is for another node, intercept forwards the rest of the stream too, and then closes it.
func (f *forwarder) intercept(ctx context.Context, c *stream, message []byte, rest io.Reader) bool {
	m := &stun.Message{Raw: message}
	if c.incoming.Load() || c.isPlain() || m.Decode() != nil {
		return false
	}
	if m.Type == stun.BindingRequest && f.preface.Check(m) == nil {
		c.incoming.Store(true)
		return true
	}
	var name stun.Username
	if m.Type != stun.NewType(stun.MethodAllocate, stun.ClassRequest) || name.GetFrom(m) != nil || c.socket.turn.HasUser(name.String()) {
		return false
	}
	route := f.route(name.String())
	if route == nil {
		return false
	}
	defer c.close()
	var failures error
	for _, addr := range route {
		node, err := f.dial(ctx, addr, message)
		if err == nil {
			c.splice(node, rest)
			return true
		}
		failures = errors.Join(failures, err)
	}
	if now, until := c.socket.Now(), f.quietUntil.Load(); now > until && f.quietUntil.CompareAndSwap(until, now+int64(time.Minute)) {
		c.socket.log.Warn("cannot forward TURN over TLS to a client's media node: if that node is running, open that TCP port between the nodes", "error", failures)
	}
	return true
}

// dial connects to a node, and sends the preface and the client's request.
func (f *forwarder) dial(ctx context.Context, addr string, request []byte) (*tls.Conn, error) {
	preface, err := stun.Build(stun.TransactionID, stun.BindingRequest, f.preface) // the HTTPS port recognizes only requests
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, forwardDialLimit)
	defer cancel()
	// The certificate may be of a CA that only clients trust. It protects nothing here: TURN and DTLS
	// authenticate the node to the client, as they do over UDP.
	dialer := tls.Dialer{Config: &tls.Config{ServerName: f.name, InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}} //nolint:gosec // see above
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	node := conn.(*tls.Conn)
	_ = node.NetConn().(*net.TCPConn).SetReadBuffer(forwardBuffer) // only latency depends on it
	if _, err := run.Write(node, append(preface.Raw, request...), writeLimit); err != nil {
		return nil, errors.Join(err, node.NetConn().Close())
	}
	return node, nil
}

// splice copies in both directions until either fails. in reads from the client.
func (c *stream) splice(node *tls.Conn, in io.Reader) {
	c.outgoing.Store(true)
	end := func() {
		c.close()
		_ = node.NetConn().Close()
	}
	defer end()
	defer run.OnDone(c.socket.Context(), run.EndNode, end)()
	c.socket.tasks.GoOwned("turn forward", nil, func(context.Context) error {
		defer end()
		copyStream(c.conn, node, node)
		return nil
	})
	copyStream(node, c.conn, in)
}

// copyStream reads through in, which is from or a buffer on it.
func copyStream(to, from net.Conn, in io.Reader) {
	buffer := make([]byte, 16<<10) // one TLS record
	for {
		_ = from.SetReadDeadline(time.Now().Add(silenceLimit))
		n, readErr := in.Read(buffer)
		if _, err := run.Write(to, buffer[:n], writeLimit); err != nil || readErr != nil {
			return
		}
	}
}
