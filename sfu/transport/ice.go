package transport

import (
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/pion/stun/v4"
)

// keptGenerations is how many generations of ICE credentials a session knows.
// While a restart does not succeed, clients go on with the path that they have
// and check it with its old credentials (RFC 8445 §9): what is in use must stay
// known, however many generations come after it.
const keptGenerations = 32

// maxDirect bounds the UDP addresses of one session.
const maxDirect = 32

// generation is one set of ICE credentials. An ICE restart adds one: to the
// connection nothing else happens.
type generation struct {
	session   *Session
	remote    atomic.Pointer[remote]
	number    int
	fragment  string
	integrity stun.MessageIntegrity
	used      atomic.Int64 // when a check came with it last, at first when it was made
	confirmed bool         // guarded by session.mu

	proposed   bool        // the server has offered it
	unanswered atomic.Bool // remote is not known yet; see Propose
	held       []heldCheck // guarded by socket.mu
}

// letters are a subset of ICE's characters (RFC 8445 §5.3), 32 of them.
const letters = "abcdefghijklmnopqrstuvwxyz234567"

func randomText(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	for i := range b {
		b[i] = letters[b[i]&31]
	}
	return string(b)
}

// Sizes of credentials: at least 24 and 128 bits (RFC 8445 §5.3).
const (
	fragmentSize = 12
	passwordSize = 28
)

// Answer implements Transport.
func (c *Session) Answer(r Remote) (Local, error) {
	if err := r.Check(); err != nil {
		return Local{}, err
	}
	if err := c.dtls.expect(r.Fingerprint); err != nil {
		return Local{}, err
	}
	c.socket.mu.Lock()
	if c.generations == 0 && r.Passive { // no packet can arrive before the first credentials
		c.dials = true
	}
	c.socket.mu.Unlock()
	return c.newGeneration(r)
}

// Check says why no session takes these parameters. Error: ErrRemote.
func (r Remote) Check() error {
	if r.Fragment == "" || len(r.Fragment) > 256 {
		return fmt.Errorf("%w: ice-ufrag", ErrRemote)
	}
	_, err := parseFingerprint(r.Fingerprint)
	return err
}

func (c *Session) newGeneration(r Remote) (Local, error) {
	return c.addGeneration(randomText(fragmentSize), randomText(passwordSize), r, false)
}

func (c *Session) addGeneration(fragment, password string, r Remote, unanswered bool) (Local, error) {
	g := &generation{session: c, fragment: fragment, integrity: stun.NewShortTermIntegrity(password), proposed: unanswered}
	g.remote.Store(newRemote(r))
	s := c.socket
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || c.closed {
		return Local{}, ErrClosed
	}
	g.unanswered.Store(unanswered)
	c.generations++
	g.number = c.generations
	g.used.Store(s.Now())
	if len(c.known) >= keptGenerations {
		c.forgetGeneration()
	}
	c.known = append(c.known, g)
	s.byUfrag[g.fragment] = g
	return Local{
		Fragment: g.fragment, Password: password, Fingerprint: c.fingerprint, Generation: g.number,
		Candidate: candidate(0, c.candidate), Alternatives: s.alternatives(c.candidate),
	}, nil
}

// forgetGeneration forgets the credentials that were used longest ago, but never
// those by which the route in use was checked last: a client that was away for
// long comes back with them. socket.mu is held.
func (c *Session) forgetGeneration() {
	var current *generation
	if r := c.current(); r != nil {
		current = r.checked.Load()
	}
	at := oldest(c.known, current, func(g *generation) int64 { return g.used.Load() })
	delete(c.socket.byUfrag, c.known[at].fragment)
	c.known = slices.Delete(c.known, at, at+1)
}

// oldest is the index of what was used longest ago, but for the one in use.
func oldest[T comparable](list []T, current T, used func(T) int64) int {
	at, least := 0, int64(math.MaxInt64)
	for i, v := range list {
		if n := used(v); v != current && n < least {
			at, least = i, n
		}
	}
	return at
}

// MatchFragments ignores checks that combine the client's new ICE credentials with the server's old ones.
// libwebrtc sends them during an ICE restart, and would select their path. It discards that path when it
// gets the server's new candidate, and reports the connection as disconnected until the next one works.
func (c *Session) MatchFragments() { c.matches.Store(true) }

// mixes reports whether MatchFragments excludes a check. That never holds for the server's newest offer,
// which Pion may answer with other credentials each time. socket.mu is held.
func (g *generation) mixes(fragment string) bool {
	c := g.session
	return c.matches.Load() && g.remote.Load().fragment != fragment && (!g.proposed || g.number < c.generations)
}

// check answers a binding request (RFC 8445 §7.3) that came over a route.
func (s *Socket) check(b []byte, r *Route) {
	m := &stun.Message{Raw: b}
	var name stun.Username
	if m.Decode() != nil || m.Type != stun.BindingRequest || name.GetFrom(m) != nil {
		return
	}
	local, fragment, _ := strings.Cut(name.String(), ":") // the rest is the client's, who may have made another offer since
	g, mixed := s.generationOf(local, fragment)
	if g == nil || g.integrity.Check(m) != nil {
		return // what is not authentic gets no answer
	}
	if mixed {
		return
	}
	g.session.yieldToUDP(r)
	request := bindingRequest{id: m.TransactionID, fragment: fragment, size: len(b), nominates: m.Contains(stun.AttrUseCandidate)}
	if !g.unanswered.Load() || !g.hold(heldCheck{route: r, request: request}) {
		g.respond(request, r)
	} else {
		g.respondIfOverdue(request, r)
	}
}

// bindingRequest is what counts of an authentic check.
type bindingRequest struct {
	id        [stun.TransactionIDSize]byte
	fragment  string // the client's
	size      int
	nominates bool
}

func (g *generation) respond(request bindingRequest, r *Route) {
	if r = g.session.adopt(r); r == nil {
		return
	}
	r.earn(request.size)
	// Who has the answer goes on: before that, all must be ready, and the client asked
	// to prove its address, so that its next messages find it proven.
	r.ask(g, request.fragment)
	g.session.checked(g, r, request.nominates)
	if reply := g.success(request, r); reply != nil {
		r.sendControl(reply)
	}
}

// success is nil if the response cannot be encoded.
func (g *generation) success(request bindingRequest, r *Route) []byte {
	from := r.seen()
	reply, err := stun.Build(stun.NewTransactionIDSetter(request.id), stun.BindingSuccess,
		&stun.XORMappedAddress{IP: from.Addr().AsSlice(), Port: int(from.Port())}, g.integrity, stun.Fingerprint)
	if err != nil {
		return nil
	}
	return reply.Raw
}

// udpHeadStart covers two retransmissions of a TURN request, which Chromium sends after 250 and 750 ms.
const udpHeadStart = 800 * time.Millisecond

// yieldToUDP delays a check on a new connection of last resort, whose own goroutine calls it. Chromium
// abandons its pending TURN allocations once a check succeeds, so one lost UDP packet would
// otherwise put the whole call on TCP. A client that is on such a route already does not wait again.
func (c *Session) yieldToUDP(r *Route) {
	if !r.isLastResort() {
		return
	}
	wait := udpHeadStart - time.Duration(c.socket.Now()-r.stream.since)
	if current := c.current(); wait <= 0 || current != nil && current.isLastResort() {
		return
	}
	select {
	case <-time.After(wait):
	case <-c.socket.Context().Done():
	}
}

// sendControl sends what is neither media nor in a batch, as far as the client may
// be sent anything.
func (r *Route) sendControl(b []byte) {
	if t := r.trial.Load(); t == nil || t.pay(b) {
		r.transmit(b)
	}
}

func (r *Route) transmit(b []byte) {
	if room := r.headroom(); room > 0 {
		b = append(make([]byte, room, room+len(b)), b...)
	}
	r.send(b, content{})
}

// forgetDirect forgets the address that was used longest ago, but never the one
// in use. socket.mu is held.
func (c *Session) forgetDirect() {
	at := oldest(c.direct, c.current(), func(r *Route) int64 { return r.heard.Load() })
	delete(c.socket.direct, c.direct[at].addr)
	c.direct = slices.Delete(c.direct, at, at+1)
}

// adopt makes the session the owner of a route, nil: it is closed. An address that
// is another session's stays so until this one's client has answered there.
func (c *Session) adopt(r *Route) *Route {
	if r.owner.Load() == c {
		return r
	}
	s := c.socket
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || c.closed {
		return nil
	}
	if r.relay != nil {
		r.owner.Store(c)
		return r
	}
	old := s.direct[r.addr]
	switch {
	case old != nil && old.rival != nil && old.rival.owner.Load() == c && old.rival.from(r.localAddr):
		r = old.rival
	case r.owner.Load() != nil:
		r = newDirect(s, r.addr, r.localAddr)
	}
	r.owner.Store(c)
	if old != nil && old.owner.Load() != c {
		old.rival = r
	} else {
		c.own(r)
	}
	return r
}

// own gives the session the address of a route. socket.mu is held.
func (c *Session) own(r *Route) {
	s := c.socket
	if len(c.direct) >= maxDirect {
		c.forgetDirect()
	}
	if old := s.direct[r.addr]; old != nil {
		if o := old.owner.Load(); o != nil {
			o.direct = slices.DeleteFunc(o.direct, func(x *Route) bool { return x == old })
		}
	}
	s.direct[r.addr] = r
	c.direct = append(c.direct, r)
}

// generationOf finds the generation of a local username fragment, and says whether it mixes with the remote one.
func (s *Socket) generationOf(local, remote string) (g *generation, mixed bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	g = s.byUfrag[local]
	return g, g != nil && g.mixes(remote)
}
