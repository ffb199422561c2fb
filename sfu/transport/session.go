package transport

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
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
	matches     atomic.Bool           // see MatchFragments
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
	cost        atomic.Int64 // ns that a batch takes, see noteCost
	turn        int64        // multiple of tickPeriod, see nextTick
	sets        workingSets
	pictures    [2]atomic.Uint64 // a bit for each payload type of video

	// of the goroutine that has set busy
	media         int64 // when the client sent media last
	batches       int
	sampled       int64 // the arrival whose latency the pass measures; 0: none
	out           *Batch
	sendingPeriod time.Duration
	batch         []arrival
	opened        []*rtp.Packet
	timer         *time.Timer // for ticks between those of the socket

	// guarded by socket.mu
	closed      bool
	generations int
	known       []*generation
	direct      []*Route

	mu          sync.Mutex
	queue       []arrival
	called      bool // the media goroutine is about to take the queue
	waits       bool // it is among the frames of a reader
	busy        bool // it is in a pass
	again       bool // another has tried meanwhile
	stopped     bool
	crash       error // of a pass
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

// NewSession makes the connection to a client; name is for logs. Errors:
// ErrClosed.
func (s *Socket) NewSession(name string, h Handler) (*Session, error) {
	c := &Session{candidate: s.Candidate(), socket: s, name: name, handler: h, done: make(chan struct{}), wake: make(chan struct{}, 1), tally: s.options.Tally.Shard()}
	c.dtls, c.fingerprint = newDTLSEnd(c), s.print
	c.turn = s.turns.Add(1) / passSessions % idleTicks * int64(tickPeriod)
	c.heard.Store(s.Now())
	c.timer = run.Timer(tickPeriod, h.Failed, c.wakeMedia)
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
		c.socket.tasks.GoOwned("dtls "+c.name, c.handler.Failed, c.handshake)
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
	arrived := p.Arrival // the media goroutine may release p once it is queued
	switch call, begins := c.push(p, r, f != nil); {
	case call && f != nil:
		f.ready = append(f.ready, c)
	case call:
		c.wakeMedia()
	case begins:
		f.add(c, arrived)
	}
}

// push queues or releases a packet. It reports whether the media goroutine must run, or a frame begins to wait.
func (c *Session) push(p *rtp.Packet, r *Route, mayWait bool) (call, begins bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if full := len(c.queue) >= queueLimit; full || c.opener == nil {
		p.Release()
		if full {
			c.tally.Dropped.Add(1)
		}
		return false, false
	}
	if len(c.queue) == 0 {
		c.expect(p.Bytes())
	}
	c.queue = append(c.queue, arrival{p, r})
	waits := mayWait && !c.called && c.unfinished(p.Bytes())
	call, begins = !waits && !c.called, waits && !c.waits
	c.called, c.waits = c.called || call, c.waits || waits
	return call, begins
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
			err = run.Caught("session "+c.name, v)
		}
		if err != nil {
			c.handler.Failed(err)
		}
	}()
	defer c.timer.Stop()
	defer run.OnDone(ctx, c.handler.Failed, c.stop)()
	for range c.wake {
		c.mu.Lock()
		stopped, crash := c.stopped, c.crash
		c.mu.Unlock()
		if stopped {
			return crash
		}
		p, _ := passes.Get().(*pass)
		now := p.end(c.socket, p.serve(c, c.socket.Now()))
		passes.Put(p)
		c.socket.ReadIfLate(now)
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

// sampling is how many batches there are for each that is measured: clocks cost.
const sampling = 8

// measure takes a batch, and now and then looks at the clock.
func (c *Session) measure(batch []arrival, media []*rtp.Packet, opener *srtp.Opener, k *control) []*rtp.Packet {
	if c.batches++; c.batches%sampling == 1 {
		c.sampled = batch[0].packet.Arrival
		c.tally.Queue.Observe(c.socket.Now() - c.sampled)
	}
	return c.openPackets(batch, media, opener, k)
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
			c.socket.establish(from)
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

// Close implements Transport.
func (c *Session) Close() {
	if c.unlist() {
		c.dtls.shut()
		close(c.done)
		c.stop()
	}
}

// unlist removes the session from the socket's tables, and reports whether it was in them.
func (c *Session) unlist() bool {
	s := c.socket
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.closed {
		return false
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
	if r := c.current(); r != nil && s.relayed[r.addr] == r {
		delete(s.relayed, r.addr)
		r.listed.Store(false)
	}
	c.direct, c.known = nil, nil
	return true
}

// Now is the socket's clock.
func (c *Session) Now() int64 { return c.socket.Now() }
