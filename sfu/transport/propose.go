package transport

import (
	"fmt"
	"slices"
	"time"
)

// The server may offer to a client. Its ICE credentials then exist before the client's, and the
// client's checks can overtake its answer. They wait for it, because the proof of their address needs
// the client's password, and DTLS needs its fingerprint and its role.

// maxHeldChecks covers the interfaces and TURN allocations of a client. It repeats any other check.
const maxHeldChecks = 8

// answerPatience is below the 1.4 s after which Pion gives a path up for good.
const answerPatience = 800 * time.Millisecond

type heldCheck struct {
	route   *Route
	request bindingRequest
}

// Propose returns new ICE credentials for an offer to the client. Accept follows. With earlier, it
// takes over the credentials that another node has offered.
func (c *Session) Propose(earlier *Local) (Local, error) {
	if earlier == nil {
		earlier = &Local{Fragment: randomText(fragmentSize), Password: randomText(passwordSize)}
	}
	return c.addGeneration(earlier.Fragment, earlier.Password, Remote{}, true)
}

// Accept takes the client's answer to an offer with the credentials of Propose. Errors wrap ErrRemote.
func (c *Session) Accept(offered Local, r Remote) error {
	if err := r.Check(); err != nil {
		return err
	}
	if err := c.dtls.expect(r.Fingerprint); err != nil {
		return err
	}
	g, held, err := c.complete(offered, r)
	for _, check := range held {
		g.respond(check.request, check.route)
	}
	return err
}

func (c *Session) complete(offered Local, r Remote) (g *generation, held []heldCheck, err error) {
	c.socket.mu.Lock()
	defer c.socket.mu.Unlock()
	g = c.socket.byUfrag[offered.Fragment]
	if g == nil || g.session != c {
		return nil, nil, fmt.Errorf("%w: no answer is due", ErrRemote)
	}
	if g.remote.Load().fragment != r.Fragment { // Pion restarts ICE if a second offer follows the first at once
		g.remote.Store(newRemote(r))
	}
	if !g.unanswered.Load() {
		return g, nil, nil
	}
	if !slices.ContainsFunc(c.known, func(o *generation) bool { return !o.unanswered.Load() }) { // DTLS has not begun
		c.dials = r.Passive
	}
	held, g.held = g.held, nil
	g.unanswered.Store(false)
	return g, held, nil
}

// hold keeps the newest check of each route until Accept. It reports false after that.
func (g *generation) hold(check heldCheck) bool {
	s := g.session.socket
	s.mu.Lock()
	defer s.mu.Unlock()
	if !g.unanswered.Load() {
		return false
	}
	if at := slices.IndexFunc(g.held, func(o heldCheck) bool { return o.route.addr == check.route.addr && o.route.relay == check.route.relay }); at >= 0 {
		check.request.nominates = check.request.nominates || g.held[at].request.nominates
		g.held = slices.Delete(g.held, at, at+1)
	}
	if len(g.held) < maxHeldChecks {
		g.held = append(g.held, check)
	}
	return true
}

// respondIfOverdue keeps a client's path alive while its answer is delayed, for example by losses on its
// websocket. The check stays held. The address is not proven, so it gets no more bytes than it has sent.
func (g *generation) respondIfOverdue(request bindingRequest, r *Route) {
	if g.session.socket.Now()-g.used.Load() < int64(answerPatience) {
		return
	}
	if reply := g.success(request, r); reply != nil && len(reply) <= request.size {
		r.transmit(reply)
	}
}
