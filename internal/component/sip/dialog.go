package sip

import (
	"context"
	"slices"

	"github.com/emiago/sipgo/sip"
)

// dialog says where the requests of an answered call go (RFC 3261 §12).
type dialog struct {
	to, tag string // of the far end
	target  sip.Uri
	routes  []sip.Uri
	first   hop  // that took the INVITE
	link    link // of the next request
}

func (c *call) newDialog(t *transaction, r *sip.Response) *dialog {
	d := &dialog{to: r.To().Value(), tag: tagOf(r.To().Params), target: t.request.target, first: t.link.hop, link: t.link}
	for _, h := range slices.Backward(r.GetHeaders("Record-Route")) {
		if route, ok := h.(*sip.RecordRouteHeader); ok {
			d.routes = append(d.routes, route.Address)
		}
	}
	c.retarget(d, r.Contact())
	return d
}

// retarget follows a Contact, which may be nil. A dialog over TCP or TLS stays on its connection.
// One over UDP goes to its first route or its target, unless only the provider can reach that.
// That of an incoming call stays with the INVITE's source, so that a caller cannot direct requests at others.
func (c *call) retarget(d *dialog, contact *sip.ContactHeader) {
	if contact != nil && contact.Address.Host != "" && !contact.Address.Wildcard {
		d.target = contact.Address
		d.target.Headers = nil
	}
	if d.first.transport != overUDP || c.incoming != nil {
		return
	}
	next := d.target
	if len(d.routes) > 0 {
		next = d.routes[0]
	}
	d.link = link{hop: d.first}
	sameDomain := next.Host == d.first.domain && next.Port == 0 // its other servers do not know the call
	if sameDomain || transportOf(next, overUDP) != overUDP {
		return
	}
	hops, err := resolve(c.provider.lifetime, c.agent.dns, overUDP, next.Host, next.Port)
	if err == nil && hops[0].address.Addr().Is4() && (isPublic(hops[0].address.Addr()) || !isPublic(d.first.address.Addr())) {
		d.link.hop = hops[0]
	}
}

func (c *call) requestIn(d *dialog, method sip.RequestMethod) request {
	r := request{method: method, target: d.target, from: c.from, to: d.to, routes: d.routes}
	if len(d.routes) > 0 {
		if _, loose := parameter(d.routes[0].UriParams, "lr"); !loose { // RFC 3261 §12.2.1.1
			r.target, r.routes = d.routes[0], append(slices.Clone(d.routes[1:]), d.target)
		}
	}
	return r
}

// reconnect replaces the dialog's connection if that has closed.
func (c *call) reconnect(d *dialog) error {
	if d.link.stream == nil || d.link.stream.ctx.Err() == nil {
		return nil
	}
	if c.incoming != nil {
		return context.Cause(d.link.stream.ctx)
	}
	l, err := c.provider.connect(c.provider.lifetime, d.link.hop)
	if err == nil {
		d.link = l
	}
	return err
}

// acknowledge sends the ACK of a 2xx, and returns a function that sends it again.
func (c *call) acknowledge(d *dialog, invite *transaction) (resend func()) {
	ack := c.requestIn(d, sip.ACK)
	ack.via, ack.branch, ack.sequence, ack.credentials = c.agent.via(d.link), newBranch(), invite.request.sequence, invite.request.credentials
	data := ack.encode(c.id)
	resend = func() { _ = c.agent.send(d.link, data) } // the 2xx is retransmitted
	resend()
	return resend
}

// bye ends a dialog. It retries once if the connection turns out to be dead.
func (c *call) bye(d *dialog) {
	var send func(retry bool)
	send = func(retry bool) {
		_ = c.reconnect(d) // else the transaction fails
		c.start(d.link, c.requestIn(d, sip.BYE), func(_ *sip.Response, err error) {
			if s := d.link.stream; err != nil && retry && s != nil && s.ctx.Err() != nil {
				send(false)
			} else if err != nil {
				c.agent.Logger.Warn("SIP provider did not confirm the end of a call", "provider", c.account.host, "reason", err)
			}
		})
	}
	send(true)
}
