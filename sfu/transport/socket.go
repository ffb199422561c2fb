package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
)

// Options configures the media socket.
type Options struct {
	AdvertiseIP      netip.Addr // what clients are told
	ListenIP         netip.Addr // what sockets bind to
	PortMin, PortMax int        // range of the UDP port; 0: any
	TCPPort          int        // TURN over TCP; 0: none
	TLSPort          int        // TURN over TLS; 0: none
	TLS              *tls.Config
	Logger           *slog.Logger
	Tally            *tally.Set // counts; nil: nobody wants to know
	Segmentation     Segmentation
	// Machine is for Fjord's own simulations. Leave it nil.
	Machine machine.Machine

	greetings     int           // TLS handshakes at once; 0: maxGreetings
	greetingLimit time.Duration // for each; 0: greetingLimit
	helloLimit    time.Duration // 0: helloLimit
	routeSilence  time.Duration // 0: routeSilence
	consentLimit  time.Duration // 0: consentLimit
	maxStreams    int           // 0: maxStreams
	kernelRelease func() string // nil: kernelRelease
}

const (
	kernelBuffer = 4 << 20 // bytes asked for, each way
	sweepPeriod  = 10 * time.Second
	refreshLimit = time.Minute // browsers repeat a refresh for less
	closeLimit   = 5 * time.Second
)

// Socket is the media socket of a node: all clients' datagrams come and go
// here.
type Socket struct {
	udpPort
	options  Options
	log      *slog.Logger
	start    time.Time
	local    *net.UDPAddr
	unsent   *tally.Shard
	turns    atomic.Int64  // sessions that were made
	tcp      net.Listener  // TURN over TCP; nil: none
	secure   net.Listener  // TURN over TLS; nil: none
	greeting chan struct{} // a place for each TLS handshake under way
	turn     *turn.Server
	cert     tls.Certificate
	print    string // fingerprint of cert
	pool     rtp.Pool
	tasks    *run.Group
	readers  readers
	alarm    alarm         // of tickSessions
	opened   chan struct{} // tells it of a new session

	public    atomic.Pointer[advertisement] // nil: options.AdvertiseIP
	forwarder atomic.Pointer[forwarder]     // see Forward
	probes    sync.Map                      // *atomic.Bool by transaction id; see Probe
	private   atomic.Pointer[localAddr]     // see ListenPrivate
	noInline  atomic.Bool
	overflows overflows

	mu       sync.RWMutex
	closed   bool
	direct   map[netip.AddrPort]*Route // paths without TURN
	relayed  map[netip.AddrPort]*Route // see establish
	byUfrag  map[string]*generation
	sessions map[*Session]struct{}
	streams  map[*stream]struct{} // TCP connections
	nextConn uint64
}

// Listen claims a port and begins to serve it. Errors wrap ErrNoPort or name
// the TCP or TLS port.
func Listen(o Options) (*Socket, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if !o.AdvertiseIP.IsValid() {
		o.AdvertiseIP = o.ListenIP
	}
	if o.Tally == nil {
		o.Tally = &tally.Set{}
	}
	if o.Machine == nil {
		o.Machine = machine.System{}
	}
	if o.kernelRelease == nil {
		o.kernelRelease = kernelRelease
	}
	o.AdvertiseIP = o.AdvertiseIP.Unmap()
	o.greetings, o.greetingLimit = cmp.Or(o.greetings, maxGreetings), cmp.Or(o.greetingLimit, greetingLimit)
	o.routeSilence, o.maxStreams = cmp.Or(o.routeSilence, routeSilence), cmp.Or(o.maxStreams, maxStreams)
	o.consentLimit, o.helloLimit = cmp.Or(o.consentLimit, consentLimit), cmp.Or(o.helloLimit, helloLimit)
	s := &Socket{
		options: o, log: o.Logger, start: time.Now(), tasks: run.NewGroup(context.Background(), "media", o.Logger),
		direct: map[netip.AddrPort]*Route{}, byUfrag: map[string]*generation{}, sessions: map[*Session]struct{}{}, streams: map[*stream]struct{}{},
		relayed: map[netip.AddrPort]*Route{}, greeting: make(chan struct{}, o.greetings), unsent: o.Tally.Shard(), opened: make(chan struct{}, 1),
	}
	s.tasks.OwnedBy(run.EndNodeThen(func(error) { _ = s.Close() })) // a later Close returns the cause
	var err error
	if s.cert, s.print, err = newCertificate(); err != nil {
		return nil, err
	}
	conn, err := claim(o.Machine, o.ListenIP, o.PortMin, o.PortMax)
	if err != nil {
		return nil, err
	}
	s.local = conn.LocalAddr().(*net.UDPAddr)
	if err := s.open(conn); err != nil {
		return nil, err
	}
	s.chooseSegmentation(o.kernelRelease())
	if err := s.listenStreams(); err != nil {
		return nil, errors.Join(err, s.closeSockets())
	}
	if s.alarm, err = s.newAlarm(); err != nil {
		return nil, errors.Join(err, s.closeSockets())
	}
	s.turn = turn.NewServer(s.Candidate())
	if s.portable != nil {
		s.tasks.GoCritical("udp", func(ctx context.Context) error { return s.readPortable(ctx, nil) })
	} else {
		s.readers.start(s)
	}
	for _, l := range s.listeners() {
		s.tasks.GoCritical("tcp", func(ctx context.Context) error { return s.accept(ctx, l) })
	}
	s.tasks.GoCritical("ticks", s.tickSessions)
	s.tasks.GoRestarting("sweep", s.sweep)
	return s, nil
}

// listenStreams opens the ports for TURN over TCP and TLS.
func (s *Socket) listenStreams() (err error) {
	if s.tcp, err = s.listenTCP(s.options.TCPPort); err != nil {
		return fmt.Errorf("TURN over TCP: %w", err)
	}
	if s.options.TLS == nil {
		return nil
	}
	if s.secure, err = s.listenTCP(s.options.TLSPort); err != nil {
		return fmt.Errorf("TURN over TLS: %w", err)
	}
	return nil
}

// listenTCP opens a port, 0: none.
func (s *Socket) listenTCP(port int) (net.Listener, error) {
	if port == 0 {
		return nil, nil
	}
	address := net.TCPAddrFromAddrPort(netip.AddrPortFrom(s.options.ListenIP, uint16(port)))
	return s.options.Machine.Listen(s.Context(), &net.ListenConfig{}, "tcp", address.String())
}

// listeners are those there are.
func (s *Socket) listeners() []net.Listener {
	return slices.DeleteFunc([]net.Listener{s.tcp, s.secure}, func(l net.Listener) bool { return l == nil })
}

func (s *Socket) closeSockets() error {
	err := errors.Join(s.readers.close(), s.udpPort.close())
	if at := s.private.Load(); at != nil {
		err = errors.Join(err, at.port.close())
	}
	for _, l := range s.listeners() {
		err = errors.Join(err, l.Close())
	}
	return err
}

// Context ends when the socket is closed.
func (s *Socket) Context() context.Context { return s.tasks.Context() }

// Now is the monotonic clock of the media plane in nanoseconds, never 0.
func (s *Socket) Now() int64 { return int64(time.Since(s.start)) + 1 }

// silence is for how long nothing was heard while this process ran, of what was
// heard last at a time of Now.
func (s *Socket) silence(heard int64) time.Duration {
	return run.Silence(s.start.Add(time.Duration(heard)))
}

// LocalAddr is the UDP address the socket is bound to.
func (s *Socket) LocalAddr() netip.AddrPort {
	a := s.local.AddrPort()
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// TCP is the address of TURN over TCP that clients learn; ok is false without.
func (s *Socket) TCP() (addr netip.AddrPort, ok bool) { return s.advertised(s.tcp) }

// TLS is the address of TURN over TLS; ok is false without.
func (s *Socket) TLS() (addr netip.AddrPort, ok bool) { return s.advertised(s.secure) }

func (s *Socket) advertised(l net.Listener) (addr netip.AddrPort, ok bool) {
	if l == nil {
		return addr, false
	}
	return netip.AddrPortFrom(s.Candidate().Addr(), l.Addr().(*net.TCPAddr).AddrPort().Port()), true
}

// Turn is the TURN server on the socket.
func (s *Socket) Turn() *turn.Server { return s.turn }

// Tally has the counters of the socket and its sessions.
func (s *Socket) Tally() *tally.Set { return s.options.Tally }

// Pool is where the socket's packets come from.
func (s *Socket) Pool() *rtp.Pool { return &s.pool }

func (s *Socket) sweep(ctx context.Context) error {
	tick := time.NewTicker(sweepPeriod)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			if !run.JustWoke(refreshLimit) { // else nobody could refresh anything
				s.turn.Expire(s.Now())
				s.forgetRelayed()
			}
		}
	}
}

// Close closes the sockets and all sessions and waits for the goroutines, a
// few seconds at most.
func (s *Socket) Close() error {
	s.mu.Lock()
	s.closed = true
	sessions := make([]*Session, 0, len(s.sessions))
	for c := range s.sessions {
		sessions = append(sessions, c)
	}
	streams := make([]*stream, 0, len(s.streams))
	for c := range s.streams {
		streams = append(streams, c)
	}
	s.mu.Unlock()
	for _, c := range sessions {
		c.Close()
	}
	s.tasks.Stop()
	s.alarm.close()
	err := s.closeSockets()
	for _, c := range streams {
		c.close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeLimit)
	defer cancel()
	return errors.Join(err, s.tasks.Wait(ctx))
}
