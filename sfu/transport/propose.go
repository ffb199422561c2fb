package transport

import (
	"fmt"
	"slices"
)

// The server may offer to a client. Its ICE credentials then exist before the client's, and the
// client's checks can overtake its answer. They wait for it, because the proof of their address needs
// the client's password, and DTLS needs its fingerprint and its role.

// maxHeldChecks covers the interfaces and TURN allocations of a client. It repeats any other check.
const maxHeldChecks = 8

type heldCheck struct {
	route   *Route
	respond func()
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
	held, err := c.complete(offered, r)
	for _, check := range held {
		check.respond()
	}
	return err
}

func (c *Session) complete(offered Local, r Remote) (held []heldCheck, err error) {
	c.socket.mu.Lock()
	defer c.socket.mu.Unlock()
	g := c.socket.byUfrag[offered.Fragment]
	if g == nil || g.session != c {
		return nil, fmt.Errorf("%w: no answer is due", ErrRemote)
	}
	if !g.unanswered.Load() {
		return nil, nil
	}
	if !slices.ContainsFunc(c.known, func(o *generation) bool { return !o.unanswered.Load() }) { // DTLS has not begun
		c.dials = r.Passive
	}
	g.remote, held, g.held = newRemote(r), g.held, nil
	g.unanswered.Store(false)
	return held, nil
}

// hold keeps the newest check of each route until Accept. It reports false after that.
func (g *generation) hold(check heldCheck) bool {
	s := g.session.socket
	s.mu.Lock()
	defer s.mu.Unlock()
	if !g.unanswered.Load() {
		return false
	}
	g.held = slices.DeleteFunc(g.held, func(o heldCheck) bool { return o.route.addr == check.route.addr && o.route.relay == check.route.relay })
	if len(g.held) < maxHeldChecks {
		g.held = append(g.held, check)
	}
	return true
}
