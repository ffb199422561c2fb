package sip

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/component"
)

// incoming is a call's state for the INVITE that began it (RFC 3261 §13.3).
type incoming struct {
	invite    *sip.Request // with this end's tag
	link      link
	latest    []byte // response
	refusal   int    // the status if the call ends before its answer
	confirmed bool   // the answer has its ACK
	release   func() // of the connection
}

// incomingKey differs from a Call-ID of this node, which may be calling itself.
func incomingKey(m sip.Message, caller sip.HeaderParams) string {
	return "from " + tagOf(caller) + " " + m.CallID().Value()
}

// Accept reserves a line. The caller waits until Phone.Answer or Phone.Close. component.ErrCallLimit.
func (i *Invite) Accept() (*Phone, error) {
	a, m, l := i.agent, i.request, i.agent.listener.Load()
	p, report, err := a.newPhone()
	if err != nil {
		return nil, err
	}
	c := &call{
		line: p.line, sdp: newNegotiation(a.IP, p.line.port), wanted: p.life, report: report, tag: rand.Text(), to: m.From().Value(),
		session:  session{interval: sessionInterval, minimum: minSessionInterval},
		incoming: &incoming{invite: m, link: i.link, refusal: sip.StatusTemporarilyUnavailable, release: l.hold(i.link.stream)},
	}
	m.To().Params.Add("tag", c.tag)
	c.from, p.call = m.To().Value(), c
	c.server.inOrder(m)
	c.exchange = a.addExchange(incomingKey(m, m.From().Params), m.CallID().Value(), account{host: i.Source.String()}, c.serve)
	l.kept.Add(1)
	l.active.Add(1)
	if !a.tasks.Go("call", func(ctx context.Context) error {
		defer l.kept.Add(-1)
		defer c.close()
		c.runIncoming(ctx, l)
		c.linger(ctx)
		return nil
	}) {
		p.Close()
		return nil, errAgentClosed
	}
	p.listen()
	return p, nil
}

func (c *call) runIncoming(ctx context.Context, l *answerer) {
	defer l.active.Add(-1)
	defer func() { c.incoming.release() }()
	defer c.end(component.CallFailed, errAgentClosed) // also after a panic
	defer c.when(c.wanted, func() { c.end(component.CallLocalHangup, nil) }).stop()
	c.respondToInvite(reply{status: sip.StatusTrying})
	c.run(ctx, func() bool { return c.ended && c.pending == 0 })
}

func (c *call) respondToInvite(r reply) {
	in := c.incoming
	if r.status > sip.StatusTrying && r.status < 300 {
		r.headers = append(r.headers, sip.NewHeader("Contact", c.agent.contact("", in.link)))
	}
	in.latest = encodeResponse(in.invite, r.status, r.sdp, r.headers...)
	_ = c.agent.send(in.link, in.latest) // a failure is like a lost packet
	if r.status >= sip.StatusOK {
		c.awaitAck(in.invite, in.link, in.latest)
	}
}

// Ring lets the caller hear a ringback tone.
func (p *Phone) Ring() {
	p.post(func() {
		if c := p.call; !c.ended && c.dialog == nil && !c.ringing {
			c.ringing = true
			c.respondToInvite(reply{status: sip.StatusRinging})
			c.report(component.CallStatus{State: component.CallRinging})
		}
	})
}

// Refuse is Close with the status for a call that is not answered yet.
func (p *Phone) Refuse(status int) {
	p.post(func() { p.call.incoming.refusal = status })
	p.Close()
}

// Answer takes an incoming call. The state answered follows with the caller's ACK. No audio is sent
// before that, because only the ACK proves the caller's address.
func (p *Phone) Answer() { p.post(p.call.answer) }

func (c *call) answer() {
	if c.ended || c.dialog != nil {
		return
	}
	in := c.incoming
	c.dialog = &dialog{to: c.to, tag: tagOf(in.invite.From().Params), target: in.invite.From().Address, first: in.link.hop, link: in.link}
	for _, h := range in.invite.GetHeaders("Record-Route") {
		if route, ok := h.(*sip.RecordRouteHeader); ok {
			c.dialog.routes = append(c.dialog.routes, route.Address)
		}
	}
	c.retarget(c.dialog, in.invite.Contact())
	c.session.useUpdate = slices.Contains(values(in.invite, "Allow"), "update")
	r := reply{status: sip.StatusOK, headers: c.sessionRequested(in.invite)}
	if offer, err := parseDescription(sdpOf(in.invite)); err == nil {
		r.sdp = c.sdp.answer(offer)
	} else {
		r.sdp = c.sdp.offer()
	}
	c.respondToInvite(r)
}

// confirm follows the first request in the dialog, which is the ACK unless that was lost.
func (c *call) confirm() {
	in := c.incoming
	if in == nil || in.confirmed || c.ended || c.dialog == nil {
		return
	}
	in.confirmed = true
	if offer, err := parseDescription(sdpOf(in.invite)); err == nil {
		c.line.setRemote(offer.remote)
	}
	c.line.answer()
	c.report(component.CallStatus{State: component.CallAnswered})
	c.watchMedia()
}

// serveInitial handles the requests that have no tag of this end: the INVITE again, and its CANCEL.
func (c *call) serveInitial(m *sip.Request, from link) {
	in := c.incoming
	same := m.Via().Params.GetOr("branch", "") == in.invite.Via().Params.GetOr("branch", "")
	switch {
	case m.IsAck():
	case same && m.IsInvite():
		_ = c.agent.send(in.link, in.latest)
	case same && m.IsCancel():
		m.To().Params.Add("tag", c.tag)
		_ = c.agent.send(from, encodeResponse(m, sip.StatusOK, nil))
		if c.dialog == nil {
			in.refusal = sip.StatusRequestTerminated
			c.end(component.CallRemoteHangup, errors.New("the caller has given up"))
		}
	case m.IsInvite(): // RFC 3261 §8.2.2.2
		_ = c.agent.send(from, encodeResponse(m, sip.StatusLoopDetected, nil))
	default:
		_ = c.agent.send(from, encodeResponse(m, sip.StatusCallTransactionDoesNotExists, nil))
	}
}

// follow moves the dialog to the connection on which a caller has continued it.
func (c *call) follow(from link) {
	if in, d := c.incoming, c.dialog; in != nil && d != nil && !c.ended && d.link.stream != nil && d.link.stream.ctx.Err() != nil {
		in.release()
		d.link, in.release = from, c.agent.listener.Load().hold(from.stream)
	}
}
