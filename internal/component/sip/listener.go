package sip

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// maxStrangers bounds the TCP and TLS connections that have not carried an accepted call. The oldest
	// makes room for a new one, and each closes after strangerLife unless it sends probes.
	maxStrangers = 256
	strangerLife = 30 * time.Second
	// streamIdle closes a connection without a call.
	streamIdle = 5 * time.Minute
	// lingerFactor times the number of lines bounds the incoming calls, with those that have ended
	// and still handle retransmissions.
	lingerFactor = 16
	maxStreams   = 1024

	realm     = "fjord"
	nonceLife = time.Minute
)

// answerer takes incoming calls.
type answerer struct {
	board  Switchboard
	secret string       // of nonces
	kept   atomic.Int32 // exchanges of calls
	active atomic.Int32 // calls whose end the caller has not confirmed

	mu        sync.Mutex
	strangers []*stream // oldest first
	streams   int
}

// Invite is a request for a new call. Nothing is reserved for it before Accept.
type Invite struct {
	// From is the caller's number, and To has the called one as the Request-URI and the To header give it.
	From   string
	To     []string
	Source netip.Addr
	// Withheld says that From is a placeholder, which many callers share.
	Withheld bool

	agent   *Agent
	request *sip.Request
	link    link
}

// Switchboard decides about incoming calls. Its methods run on the goroutine of a socket, and must not block.
type Switchboard interface {
	// Decide returns 0 after Invite.Accept, or else the status of the refusal, where 407 asks for a password.
	Decide(*Invite) (status int)
	// Refused reports a call that the agent has refused by itself.
	Refused(i *Invite, status int, cause string)
	// Available is false while Decide would refuse every call with 503.
	Available() bool
}

// Listen takes calls on the agent's port, over UDP and TCP, and on its port for TLS.
func (a *Agent) Listen(board Switchboard) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.open(); err != nil {
		return err
	}
	l := &answerer{board: board, secret: rand.Text()}
	a.listener.Store(l)
	err := l.listen(a, overTCP, a.Port)
	if err == nil && a.TLS != nil {
		err = l.listen(a, overTLS, a.TLSPort)
	}
	return err
}

// listen opens a port for connections. Those of all ports share the answerer's limits.
func (l *answerer) listen(a *Agent, transport string, port int) error {
	socket, err := a.machine().Listen(a.tasks.Context(), &net.ListenConfig{}, "tcp4", fmt.Sprintf("0.0.0.0:%d", port))
	if err != nil {
		return a.portError(transport, port, err)
	}
	a.tasks.GoCritical("listener", func(ctx context.Context) error {
		defer run.OnDone(ctx, run.EndNode, func() { _ = socket.Close() })()
		for {
			conn, err := socket.Accept()
			if errors.Is(err, net.ErrClosed) {
				return nil
			} else if err != nil { // such as a lack of descriptors
				time.Sleep(t1)
				continue
			}
			l.serve(ctx, a, conn, transport, port)
		}
	})
	return nil
}

func (l *answerer) serve(ctx context.Context, a *Agent, conn net.Conn, transport string, port int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.strangers) == maxStrangers {
		l.strangers[0].close(errors.New("too many connections have no call"))
		l.strangers = slices.Delete(l.strangers, 0, 1)
	}
	if l.streams == maxStreams {
		_ = conn.Close()
		return
	}
	s := &stream{conn: conn, raw: conn}
	if transport == overTLS { // the first read does the handshake, so the limits of a connection without a call apply to it
		s.conn = tls.Server(conn, a.TLS)
	}
	s.local.Store(new(net.JoinHostPort(a.IP, strconv.Itoa(port))))
	s.ctx, s.close = context.WithCancelCause(ctx)
	run.OnDone(s.ctx, run.EndNode, func() { _ = conn.Close() })
	s.idle = run.Timer(strangerLife, s.close, func() {
		if s.calls.Load() == 0 {
			s.close(errors.New("the connection has no call"))
		}
	})
	l.strangers, l.streams = append(l.strangers, s), l.streams+1
	to := link{transport: transport, address: addressOf(conn.RemoteAddr()), stream: s}
	a.keepAlive(to)
	a.tasks.GoOwned("stream", s.close, func(context.Context) error {
		defer l.forget(s)
		s.close(s.read(func(data []byte) { a.receive(data, to) }))
		return nil
	})
}

func (l *answerer) forget(s *stream) {
	s.idle.Stop()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.strangers, l.streams = slices.DeleteFunc(l.strangers, func(o *stream) bool { return o == s }), l.streams-1
}

// hold keeps a caller's connection open until release.
func (l *answerer) hold(s *stream) (release func()) {
	if s == nil || !s.accepted() {
		return func() {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.strangers = slices.DeleteFunc(l.strangers, func(o *stream) bool { return o == s })
	s.calls.Add(1)
	return func() {
		s.calls.Add(-1)
		s.idle.Reset(streamIdle)
	}
}

func (l *answerer) overloaded(a *Agent) bool { return int(l.kept.Load()) >= lingerFactor*a.Lines() }

func (l *answerer) takesCalls(a *Agent) bool {
	return !l.overloaded(a) && a.Busy() < a.Lines() && l.board.Available()
}

// invite keeps no state for a call that it refuses.
func (l *answerer) invite(a *Agent, m *sip.Request, from link, size int) {
	i := &Invite{From: numberOf(m.From().Address), To: []string{numberOf(m.Recipient), numberOf(m.To().Address)}, Source: from.address.Addr(), agent: a, request: m, link: from}
	i.Withheld = isWithheld(m.From().Address)
	r, unusable := refusalOfOffer(m, AllowEncryption) // its trunk is not known yet
	switch {
	case size > maxStreamPart:
		r = reply{status: sip.StatusMessageTooLarge, cause: "its INVITE is too large"}
	case unusable:
	case l.overloaded(a):
		r = reply{status: sip.StatusServiceUnavailable, cause: "too many calls have ended within the last 32 s"}
	default:
		if r.status = l.board.Decide(i); r.status == 0 {
			return
		}
	}
	if r.cause != "" {
		l.board.Refused(i, r.status, r.cause)
	}
	if r.status == sip.StatusProxyAuthRequired {
		challenge := digest.Challenge{Realm: realm, Nonce: i.nonce(time.Now().Unix()), Algorithm: "MD5", QOP: []string{"auth"}}
		r.headers = []sip.Header{sip.NewHeader("Proxy-Authenticate", challenge.String())}
	}
	_ = a.send(from, encodeResponse(m, r.status, nil, r.headers...)) // it retransmits
}

// nonce is valid for one call from one address, so an overheard response opens no other call.
func (i *Invite) nonce(at int64) string {
	mac := hmac.New(sha256.New, []byte(i.agent.listener.Load().secret))
	_, _ = fmt.Fprintln(mac, at, i.Source, incomingKey(i.request, i.request.From().Params), i.From, i.To)
	return fmt.Sprintf("%d.%x", at, mac.Sum(nil)[:16])
}

// Proves reports whether the caller knows a password. tried is false if it has not responded to a
// current challenge.
func (i *Invite) Proves(username, password string) (proven, tried bool) {
	for _, h := range slices.Concat(i.request.GetHeaders("Proxy-Authorization"), i.request.GetHeaders("Authorization")) {
		given, err := digest.ParseCredentials(h.Value())
		if err != nil {
			continue
		}
		issued, _, _ := strings.Cut(given.Nonce, ".")
		at, _ := strconv.ParseInt(issued, 10, 64)
		if time.Since(time.Unix(at, 0)) > nonceLife || !hmac.Equal([]byte(given.Nonce), []byte(i.nonce(at))) {
			continue
		}
		want, err := digest.Digest(&digest.Challenge{Realm: realm, Nonce: given.Nonce, QOP: strings.Fields(given.QOP)}, digest.Options{
			Method: string(sip.INVITE), URI: given.URI, Username: username, Password: password, Count: given.Nc, Cnonce: given.Cnonce,
		})
		return err == nil && hmac.Equal([]byte(want.Response), []byte(given.Response)), true
	}
	return false, false
}
