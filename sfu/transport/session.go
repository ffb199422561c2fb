package transport

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"net/netip"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	psrtp "github.com/pion/srtp/v3"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/srtp"
	"github.com/fjord-media/fjord/sfu/tally"
)

const (
	queueLimit = 1024                  // packets that wait for the media goroutine
	tickPeriod = 50 * time.Millisecond // of the media goroutine while media flows
	idleTicks  = 10                    // otherwise there is one tick of so many
	idlePeriod = idleTicks * tickPeriod
	idleAfter  = int64(2 * time.Second)
)

// Session is the connection to one client. It implements Transport.
type Session struct {
	candidate netip.AddrPort // constant, because it is the peer address of the client's TURN user

	socket      *Socket
	name        string
	handler     Handler
	dials       bool                  // it is the client of DTLS; set before anything can arrive
	path        atomic.Pointer[Route] // the client's choice
	route       atomic.Pointer[Route] // where media go: path, or the one before until path is proven; nil: nowhere
	sealer      atomic.Pointer[srtp.Sealer]
	heard       atomic.Int64 // when something authentic came last
	period      atomic.Int64 // between ticks, if it is not the usual one
	dtls        *dtlsEnd
	done        chan struct{} // closed when the session is
	wake        chan struct{}
	tally       *tally.Shard
	due         atomic.Int64 // the next tick
	inline      atomic.Bool  // see AllowInline
	largeFanOut atomic.Bool
	cost        atomic.Int64     // ns that a batch takes, see noteCost
	turn        int64            // multiple of tickPeriod, see nextTick
	waits       bool             // is among the frames that wait; of the goroutine that reads the socket
	pictures    [2]atomic.Uint64 // a bit for each payload type of video

	// of the goroutine that has set busy
	media   int64 // when the client sent media last
	batches int
	batch   []arrival
	opened  []*rtp.Packet
	timer   *time.Timer // for ticks between those of the socket

	// guarded by socket.mu
	closed      bool
	generations int
	known       []*generation
	direct      []*Route

	mu          sync.Mutex
	queue       []arrival
	called      bool // the media goroutine is about to take the queue
	busy        bool // a goroutine is in serve
	again       bool // another has tried meanwhile
	stopped     bool
	crash       error // of serveInline
	started     bool  // DTLS
	opener      *srtp.Opener
	control     *control     // RTCP; nil: no keys yet
	keys        [2]srtp.Keys // ours and the client's
	fingerprint string       // by which the client knows the server
	calls       []func()     // for the media goroutine
}

// arrival is a packet that waits for the media goroutine.
type arrival struct {
	packet *rtp.Packet
	route  *Route
}

// control protects RTCP (RFC 3711 §3.4), which is rare: Pion does it.
type control struct {
	in      *controlOpener
	mu      sync.Mutex
	out     *psrtp.Context      // nil while another node may send
	senders map[uint32]struct{} // the SSRCs of out
}

// NewSession makes the connection to a client; name is for logs. Errors:
// ErrClosed.
func (s *Socket) NewSession(name string, h Handler) (*Session, error) {
	c := &Session{candidate: s.Candidate(), socket: s, name: name, handler: h, done: make(chan struct{}), wake: make(chan struct{}, 1), tally: s.options.Tally.Shard()}
	c.dtls, c.fingerprint = newDTLSEnd(c), s.print
	c.turn = s.turns.Add(1) % idleTicks * int64(tickPeriod)
	c.heard.Store(s.Now())
	c.timer = run.Timer(tickPeriod, run.LogPanic, c.wakeMedia)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || !s.tasks.Go("session "+name, c.mediaLoop) {
		return nil, fmt.Errorf("session %s: %w", name, ErrClosed)
	}
	s.sessions[c] = struct{}{}
	select {
	case s.opened <- struct{}{}:
	default:
	}
	return c, nil
}

// Sealer implements Transport.
func (c *Session) Sealer() *srtp.Sealer { return c.sealer.Load() }

// Route implements Transport.
func (c *Session) Route() *Route { return c.route.Load() }

// Transmit implements Transport.
func (c *Session) Transmit(b *Batch) { b.Flush() }

// Silence implements Transport.
func (c *Session) Silence() int64 { return c.socket.Now() - c.heard.Load() }

// SendRTCP implements Transport.
func (c *Session) SendRTCP(packet []byte) error {
	c.mu.Lock()
	k := c.control
	c.mu.Unlock()
	r := c.route.Load()
	if k == nil || r == nil {
		return ErrNotReady
	}
	k.mu.Lock()
	if k.out == nil {
		k.mu.Unlock()
		return ErrNotReady
	}
	sealed, err := k.out.EncryptRTCP(nil, packet, nil)
	if err == nil {
		k.senders[binary.BigEndian.Uint32(packet[4:])] = struct{}{}
	}
	k.mu.Unlock()
	if err != nil {
		return fmt.Errorf("protect RTCP: %w", err)
	}
	r.sendControl(sealed)
	return nil
}

// checked notes an authentic check: the client lives, and perhaps nominated
// its route. The one in use needs no nomination with new credentials: a client
// that does not restart ICE keeps it.
func (c *Session) checked(g *generation, r *Route, nominated bool) {
	now := c.socket.Now()
	g.used.Store(now)
	r.checked.Store(g)
	c.markHeard(r, now)
	first := c.path.CompareAndSwap(nil, r)
	if nominated || !first && c.path.Load() == r {
		r.nominated.Store(g)
		c.path.Store(r)
	}
	c.aim()
	c.mu.Lock()
	begin := !c.started
	c.started = true
	c.mu.Unlock()
	if begin {
		c.socket.tasks.Go("dtls "+c.name, c.handshake)
	}
	c.confirm(r)
}

// aim has media go where the client wants them, once it has proved to be there.
func (c *Session) aim() {
	for {
		r := c.path.Load()
		if r == nil || !r.proven() {
			return
		}
		if c.route.Store(r); c.path.Load() == r {
			return
		}
	}
}

// confirm tells of a generation by which a proven route was nominated.
func (c *Session) confirm(r *Route) {
	g := r.nominated.Load()
	if g == nil || !r.proven() {
		return
	}
	c.mu.Lock()
	news := !g.confirmed
	g.confirmed = true
	c.mu.Unlock()
	if news {
		c.handler.Confirmed(g.number)
	}
}

// current is the route in use, or the one that will be.
func (c *Session) current() *Route {
	if r := c.route.Load(); r != nil {
		return r
	}
	return c.path.Load()
}

// expireRoutes stops sending to a client that has been silent for too long, until it is
// heard again.
func (c *Session) expireRoutes() {
	if r := c.route.Load(); r != nil && !r.consented() {
		c.route.CompareAndSwap(r, nil)
	}
}

// markHeard notes that something authentic came over a route. It becomes the one in
// use when that is gone or silent, whatever the client has nominated: Firefox
// nominates all that it checks and then uses the best.
func (c *Session) markHeard(r *Route, now int64) {
	c.heard.Store(now)
	r.heard.Store(now)
	if r.relay != nil {
		r.relay.Use(now)
	}
	current := c.path.Load()
	moved := current != nil && current != r && current.lost() && c.path.CompareAndSwap(current, r)
	if moved || c.route.Load() == nil {
		c.aim()
	}
}

// enqueue leaves a packet that came over a route to the media goroutine. Part of a
// frame may wait for the rest: f says so.
func (c *Session) enqueue(p *rtp.Packet, r *Route, f *frames) {
	c.mu.Lock()
	if full := len(c.queue) >= queueLimit; full || c.opener == nil {
		c.mu.Unlock()
		p.Release()
		if full {
			c.tally.Dropped.Add(1)
		}
		return
	}
	c.queue = append(c.queue, arrival{p, r})
	waits := f != nil && !c.called && c.unfinished(p.Bytes())
	call := !waits && !c.called
	c.called = c.called || call
	c.mu.Unlock()
	switch {
	case call && f != nil:
		f.ready = append(f.ready, c)
	case call:
		c.wakeMedia()
	case waits:
		f.add(c, p.Arrival)
	}
}

// wakeMedia wakes the media goroutine.
func (c *Session) wakeMedia() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// mediaLoop is the media goroutine. Its panic is the end of this client only.
func (c *Session) mediaLoop(ctx context.Context) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = c.panicError(v)
		}
		if err != nil {
			c.handler.Failed(err)
		}
	}()
	defer c.timer.Stop()
	defer run.OnDone(ctx, run.LogPanic, c.stop)()
	for range c.wake {
		c.mu.Lock()
		stopped, crash := c.stopped, c.crash
		c.mu.Unlock()
		if stopped {
			return crash
		}
		c.serve(c.socket.Now())
	}
	return nil
}

// stop ends the media goroutine.
func (c *Session) stop() {
	c.mu.Lock()
	c.stopped = true
	c.mu.Unlock()
	c.wakeMedia()
}

func (c *Session) panicError(v any) error {
	return &run.PanicError{Name: "session " + c.name, Value: v, Stack: debug.Stack()}
}

// serve does the media goroutine's work once, and returns the time at its end. While another
// goroutine is at it, that one wakes the media goroutine afterwards.
func (c *Session) serve(start int64) (now int64) {
	c.mu.Lock()
	if c.busy || c.stopped {
		c.again = true
		c.mu.Unlock()
		return start
	}
	c.batch, c.queue, c.called, c.busy = c.queue, c.batch[:0], false, true
	opener, control, calls := c.opener, c.control, c.calls
	c.calls = nil
	c.mu.Unlock()
	for _, call := range calls {
		call()
	}
	if len(c.batch) > 0 {
		c.opened = c.measure(c.batch, c.opened[:0], opener, control)
	}
	if now = c.socket.Now(); len(c.batch) > 0 {
		if c.noteCost(now - start); len(c.opened) > 0 {
			c.media = now
		}
	}
	due := c.due.Load()
	if now >= due {
		c.expireRoutes()
		c.handler.Tick(now)
		due = math.MaxInt64
	}
	if next := c.nextTick(now, c.currentPeriod(now, opener != nil)); next < due {
		if c.due.Store(next); next%int64(tickPeriod) != 0 { // else see tickSessions
			c.timer.Reset(time.Duration(next - now))
		}
	}
	c.mu.Lock()
	again := c.again
	c.busy, c.again = false, false
	c.mu.Unlock()
	if again {
		c.wakeMedia()
	}
	return now
}

// currentPeriod is the time between ticks at present.
func (c *Session) currentPeriod(now int64, connected bool) time.Duration {
	if now-c.heard.Load() > idleAfter || !connected {
		return idlePeriod
	}
	period := tickPeriod
	if n := c.period.Load(); n > 0 {
		period = time.Duration(n)
	}
	if now-c.media < idleAfter {
		return min(period, tickPeriod)
	}
	return period
}

// nextTick is when a tick comes that falls on a multiple of the period, as those of all
// sessions: one timer of the process wakes them all. Those that tick rarely take turns.
func (c *Session) nextTick(now int64, period time.Duration) int64 {
	return now + int64(period) - (now+c.turn)%int64(period)
}

// sampling is how many batches there are for each that is measured: clocks cost.
const sampling = 8

// measure takes a batch, and now and then looks at the clock.
func (c *Session) measure(batch []arrival, media []*rtp.Packet, opener *srtp.Opener, k *control) []*rtp.Packet {
	if c.batches++; c.batches%sampling != 1 {
		return c.openPackets(batch, media, opener, k)
	}
	at := batch[0].packet.Arrival
	c.tally.Queue.Observe(c.socket.Now() - at)
	media = c.openPackets(batch, media, opener, k)
	c.tally.Latency.Observe(c.socket.Now() - at)
	return media
}

// openPackets opens packets and hands them on in the order they came.
func (c *Session) openPackets(batch []arrival, media []*rtp.Packet, opener *srtp.Opener, k *control) []*rtp.Packet {
	var from *Route // of the newest authentic packet
	for _, a := range batch {
		p := a.packet
		if isRTCP(p.Bytes()) {
			if len(media) > 0 {
				c.handler.RTP(media)
				media = media[:0]
			}
			c.takeRTCP(a, k)
			continue
		}
		if !openRTP(p, opener) {
			continue
		}
		media = append(media, p)
		if a.route != from {
			from = a.route
			c.markHeard(from, p.Arrival)
		}
	}
	if len(media) > 0 {
		c.dtls.finish()
		c.handler.RTP(media)
	}
	for i, a := range batch {
		a.packet.Release()
		batch[i] = arrival{}
	}
	return media
}

func openRTP(p *rtp.Packet, opener *srtp.Opener) bool {
	b := p.Bytes()
	n, err := rtp.HeaderLength(b)
	if err != nil {
		return false
	}
	plain, err := opener.Open(b, n)
	if err != nil {
		return false
	}
	p.SetSize(len(plain))
	return p.Parse() == nil
}

func (c *Session) takeRTCP(a arrival, k *control) {
	plain, err := k.in.open(a.packet.Bytes())
	if err != nil {
		return
	}
	c.dtls.finish()
	c.markHeard(a.route, a.packet.Arrival)
	c.handler.RTCP(plain, a.packet.Arrival)
}

// Close implements Transport.
func (c *Session) Close() {
	s := c.socket
	s.mu.Lock()
	if c.closed {
		s.mu.Unlock()
		return
	}
	c.closed = true
	delete(s.sessions, c)
	for _, g := range c.known {
		delete(s.byUfrag, g.fragment)
	}
	for _, r := range c.direct {
		if s.direct[r.addr] == r {
			delete(s.direct, r.addr)
		}
		r.owner.Store(nil)
	}
	c.direct, c.known = nil, nil
	s.mu.Unlock()
	c.dtls.shut()
	close(c.done)
	c.stop()
}

// SetPeriod changes the time between ticks; 0: the usual one. It is not longer than that
// while the client sends media.
func (c *Session) SetPeriod(d time.Duration) { c.period.Store(int64(d)) }

// Now is the socket's clock.
func (c *Session) Now() int64 { return c.socket.Now() }
