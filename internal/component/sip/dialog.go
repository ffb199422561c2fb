package sip

import (
	"cmp"
	"errors"
	"iter"
	"net/netip"
	"slices"

	"github.com/emiago/sipgo/sip"
)

// dialog says where the requests of an answered call go (RFC 3261 §12), whichever end has begun it.
type dialog struct {
	to, tag string // of the far end
	from    string // of this end's INVITE; "": the far end has called
	target  sip.Uri
	routes  []sip.Uri
	first   hop  // the server that took or sent the INVITE
	link    link // of the latest request
	moved   bool // the target has changed since then
	// accepted says that the far end has opened the INVITE's connection. It then reaches this node's
	// listener by itself, and needs no new Contact after that connection has closed.
	accepted bool
}

// newDialog takes the far end's INVITE, or its 2xx to this end's. target is for a message without a Contact.
func newDialog(m sip.Message, target sip.Uri, over link) *dialog {
	d := &dialog{target: target, first: over.hop, link: over, accepted: over.stream != nil && over.stream.accepted()}
	for _, h := range m.GetHeaders("Record-Route") {
		if route, ok := h.(*sip.RecordRouteHeader); ok {
			d.routes = append(d.routes, route.Address)
		}
	}
	switch m := m.(type) {
	case *sip.Response:
		slices.Reverse(d.routes)
		d.to, d.tag = m.To().Value(), tagOf(m.To().Params)
		d.retarget(m.Contact())
	case *sip.Request:
		d.to, d.tag = m.From().Value(), tagOf(m.From().Params)
		d.retarget(m.Contact())
		if d.accepted { // no server listens on the source port of a connection (RFC 3261 §18.2.2)
			d.first.address, d.first.domain = netip.AddrPortFrom(over.address.Addr(), portOf(m.Via(), over.transport)), m.Via().Host
		}
	}
	return d
}

// retarget follows a Contact, which may be nil.
func (d *dialog) retarget(contact *sip.ContactHeader) {
	if contact != nil && contact.Address.Host != "" && !contact.Address.Wildcard {
		d.target = contact.Address
		d.target.Headers = nil
	}
	d.moved = true
}

// connect precedes each request. It follows a new target, and replaces a connection that has closed.
// After an error, the request's transaction fails with it.
func (c *call) connect(d *dialog) (err error) {
	open := d.link.isOpen()
	if open && (!d.moved || d.link.stream != nil && !d.accepted) { // a provider finds this node by its connection
		return nil
	}
	d.moved = false
	for to := range c.hops(d) {
		if open && (d.link.address == to.address || d.link.stream != nil && d.link.address.Addr() == to.address.Addr()) {
			return nil
		}
		l, failure := c.provider.connect(c.provider.lifetime, to)
		if failure == nil {
			d.link = l
			return nil
		}
		err = errors.Join(err, failure)
	}
	if !open {
		d.link.failure = err
	}
	return err
}

// hops are the servers that may take the dialog's requests, in the order in which to try them.
func (c *call) hops(d *dialog) iter.Seq[hop] {
	return func(yield func(hop) bool) {
		dialed := d.first.transport != overUDP && !d.accepted
		if dialed && !yield(d.first) {
			return
		}
		next := c.nextHops(d)
		for _, to := range next {
			if !yield(to) {
				return
			}
		}
		if !dialed && !slices.Contains(next, d.first) {
			yield(d.first)
		}
	}
}

// nextHops resolves the first route, or else the target. It leaves out what only the first server can
// reach, and never changes the transport.
func (c *call) nextHops(d *dialog) []hop {
	next := d.target
	if len(d.routes) > 0 {
		next = d.routes[0]
	}
	sameDomain := c.incoming == nil && next.Host == d.first.domain && next.Port == 0 // its other servers do not know the call
	if sameDomain || transportOf(next, overUDP) != d.first.transport || !c.incoming.mayResolve(next.Host) {
		return nil
	}
	hops, _ := resolve(c.provider.lifetime, c.agent.dns, d.first.transport, next.Host, next.Port) // the first server remains
	return slices.DeleteFunc(hops, func(h hop) bool {
		ip := h.address.Addr()
		return !ip.Is4() || !isPublic(ip) && isPublic(d.first.address.Addr()) || !c.incoming.permits(ip)
	})
}

// adopt continues the dialog on the connection of the far end's request, if its own has closed. A far
// end behind a NAT can be reached in no other way.
func (c *call) adopt(from link) {
	if d := c.dialog; d != nil && !c.ended && !d.link.isOpen() && from.transport == d.link.transport {
		d.link = from
		c.hold(from)
	}
}

// hold keeps a connection that the far end has opened, in place of the one before it. A link without one releases that.
func (c *call) hold(l link) {
	if c.release != nil {
		c.release()
	}
	c.release = c.agent.listener.Load().hold(l.stream)
}

func (c *call) requestIn(d *dialog, method sip.RequestMethod) request {
	r := request{method: method, target: d.target, from: cmp.Or(d.from, c.from), to: d.to, routes: d.routes}
	if len(d.routes) > 0 {
		if _, loose := parameter(d.routes[0].UriParams, "lr"); !loose { // RFC 3261 §12.2.1.1
			r.target, r.routes = d.routes[0], append(slices.Clone(d.routes[1:]), d.target)
		}
	}
	return r
}

// acknowledge sends the ACK of a 2xx, and returns a function that sends it again.
func (c *call) acknowledge(d *dialog, invite *transaction) (resend func()) {
	_ = c.connect(d) // the 2xx is retransmitted
	ack := c.requestIn(d, sip.ACK)
	ack.via, ack.branch, ack.sequence, ack.credentials = c.agent.via(d.link), newBranch(), invite.request.sequence, invite.request.credentials
	data := ack.encode(c.id)
	resend = func() { _ = c.agent.send(d.link, data) } // likewise
	resend()
	return resend
}

// bye ends a dialog. It retries once if the connection turns out to be dead.
func (c *call) bye(d *dialog) {
	var send func(retry bool)
	send = func(retry bool) {
		_ = c.connect(d) // else the transaction fails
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
