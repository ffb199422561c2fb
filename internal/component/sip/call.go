package sip

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/component"
)

const (
	// ringTimeout ends a call that is not answered. It exceeds the 3 minutes after which proxies do.
	ringTimeout = 5 * time.Minute
	// maxInvites bounds redirects, failovers and retries of one call together.
	maxInvites = 16
	// maxDialogs bounds the branches of a forked INVITE that get a response.
	maxDialogs = 16

	statusIntervalTooSmall = 422
)

// call is the signaling of one call. This file takes an outgoing one to the answer or to its end.
type call struct {
	*exchange
	provider *provider
	incoming *incoming // nil for an outgoing one
	line     *line
	sdp      negotiation
	wanted   context.Context // done when the component hangs up
	// report gets ringing, answered and ended, each at most once.
	report func(component.CallStatus)

	from, to string
	tag      string
	identity []sip.Header // of the caller

	targets []target // the first is being tried
	invite  *transaction
	invites int
	ringing bool
	early   map[string]description // by the far end's tag
	acks    map[string]func()      // likewise; each resends the ACK of a 2xx
	ringEnd *timer
	// unavailable are the targets that have responded with 503, which some use to refuse SRTP.
	unavailable []target

	answered Headers
	dialog   *dialog // nil until it is answered
	release  func()  // of the connection that it holds, or nil
	session  session
	server   server
	transfer *transfer
	overdue  bool // a transfer has timed out, and may still succeed
	ended    bool
}

// target is a Request-URI, and a server that may take it.
type target struct {
	uri sip.Uri
	hop hop
}

// call calls a number. It returns at once, and the call ends at the far side when wanted is done.
func (p *provider) call(wanted context.Context, number, callerID string, l *line, report func(component.CallStatus)) error {
	return p.newCall(wanted, number, callerID, l, report).begin(number)
}

func (p *provider) newCall(wanted context.Context, number, callerID string, l *line, report func(component.CallStatus)) *call {
	c := &call{
		provider: p, line: l, sdp: newNegotiation(p.agent.IP, l.port), wanted: wanted, report: report, tag: rand.Text(),
		to: p.account.identity(number), early: map[string]description{}, acks: map[string]func(){},
		session: session{interval: sessionInterval, minimum: minSessionInterval},
	}
	// Providers check the user in From against the account, so the number goes into the display
	// name and the headers of RFC 3325. A trunk without a username has only the number.
	c.from = p.account.identity(cmp.Or(p.account.user(), callerID, "anonymous")) + ";tag=" + c.tag
	if callerID != "" {
		c.from = `"` + callerID + `" ` + c.from
		c.identity = []sip.Header{
			sip.NewHeader("P-Asserted-Identity", p.account.identity(callerID)), sip.NewHeader("P-Preferred-Identity", p.account.identity(callerID)),
		}
	}
	return c
}

func (c *call) begin(number string) error {
	p := c.provider
	p.retain()
	c.exchange = p.agent.newExchange(p, c.serve)
	started := p.agent.tasks.GoOwned("call", nil, func(ctx context.Context) error {
		defer c.close()
		c.runToEnd(ctx, func() { c.dialNumber(number) })
		c.linger(ctx)
		return nil
	})
	if !started {
		c.close()
		p.release()
		return errAgentClosed
	}
	return nil
}

// linger follows the call's end, because retransmissions and late answers still need responses.
func (c *call) linger(ctx context.Context) {
	over := false
	c.after(transactionTimeout, func() { over = true })
	c.run(ctx, func() bool { return over })
}

// runToEnd returns when the call has ended, and the far end has confirmed that or timed out.
func (c *call) runToEnd(ctx context.Context, start func()) {
	defer c.provider.release()
	defer c.hold(link{})
	defer c.end(component.CallFailed, errAgentClosed) // also after a panic
	defer c.when(c.wanted, func() { c.end(component.CallLocalHangup, nil) }).stop()
	defer c.keepAlive(c.expectedLink).stop()
	start()
	c.run(ctx, func() bool { return c.ended && c.pending == 0 })
}

func (c *call) dialNumber(number string) {
	c.ringEnd = c.after(ringTimeout, func() { c.end(component.CallNoAnswer, fmt.Errorf("not answered within %s", ringTimeout)) })
	hops, err := c.provider.servers(c.wanted)
	for _, h := range hops {
		c.targets = append(c.targets, target{c.account.uri(number), h})
	}
	c.dial(err)
}

// dial sends an INVITE to the first target that can be connected. Without one it ends the call
// with the latest failure.
func (c *call) dial(failure error) {
	for ; len(c.targets) > 0 && c.invites < maxInvites; c.targets = c.targets[1:] {
		c.invites++
		l, err := c.provider.connect(c.wanted, c.targets[0].hop)
		if c.wanted.Err() != nil {
			c.end(component.CallLocalHangup, nil)
			return
		}
		if failure = err; err != nil {
			c.agent.unresponsive.add(c.targets[0].hop)
			continue
		}
		var t *transaction
		t = c.start(l, request{
			method: sip.INVITE, target: c.targets[0].uri, from: c.from, to: c.to, sdp: c.sdp.offer(),
			headers: slices.Concat(capabilities(), c.identity, c.session.requestHeaders("")),
		}, func(r *sip.Response, err error) { c.onInviteResponse(t, r, err) })
		if c.invite = t; len(c.targets) > 1 {
			t.shorten(failoverTimeout)
		}
		return
	}
	if c.mayDialPlain() && !c.ringing && len(c.unavailable) > 0 {
		c.targets = c.unavailable
		c.dialPlain(failure)
		return
	}
	c.endUnanswered(failure)
}

func (c *call) onInviteResponse(t *transaction, r *sip.Response, err error) {
	switch {
	case err == nil && r.IsSuccess():
		c.onAnswer(t, r)
	case t != c.invite || c.ended || c.dialog != nil:
	case err != nil && t.proceeding: // the connection is lost while the phone may be ringing
		c.end(component.CallUnreachable, err)
		if l, err := c.provider.connect(c.provider.lifetime, t.link.hop); err == nil {
			t.link, t.cancelled = l, false
			t.abandon()
		}
	case t.deservesRetry(err):
		c.dial(fmt.Errorf("%s: %w", t.link.address, err))
	case err != nil:
		c.agent.unresponsive.add(t.link.hop)
		c.targets = c.targets[1:]
		c.dial(fmt.Errorf("%s: %w", t.link.address, err))
	case r.IsProvisional():
		c.onProgress(r)
	case r.StatusCode == statusIntervalTooSmall && c.session.raise(r):
		c.dial(refusal{r})
	case c.mayDialPlain() && mayRefuseSRTP(r.StatusCode, c.ringing):
		c.dialPlain(refusal{r})
	case r.StatusCode >= 300 && r.StatusCode <= sip.StatusMovedTemporarily:
		c.targets = c.redirects(r)
		c.dial(refusal{r})
	case r.StatusCode == sip.StatusServiceUnavailable: // RFC 3263 §4.3
		c.unavailable, c.targets = append(c.unavailable, c.targets[0]), c.targets[1:]
		c.dial(refusal{r})
	default:
		c.endUnanswered(refusal{r})
	}
}

// onProgress takes early media from the latest provisional response that has usable SDP.
func (c *call) onProgress(r *sip.Response) {
	if d, err := c.sdp.readAnswer(r); err == nil && len(c.early) < maxDialogs {
		c.early[tagOf(r.To().Params)] = d
		c.line.setRemote(c.sdp.agreed(d))
	}
	if r.StatusCode > sip.StatusTrying && !c.ringing {
		c.ringing = true
		c.report(component.CallStatus{State: component.CallRinging})
	}
}

// onAnswer acknowledges every 2xx, and hangs up on those that come after the call's end or from a
// second phone (RFC 3261 §13.2.2.4).
func (c *call) onAnswer(t *transaction, r *sip.Response) {
	tag := tagOf(r.To().Params)
	key := t.request.branch + tag
	if resend := c.acks[key]; resend != nil {
		resend()
		return
	}
	if len(c.acks) == maxDialogs {
		return
	}
	d := newDialog(r, t.request.target, t.link)
	d.from = t.request.from
	c.acks[key] = c.acknowledge(d, t)
	if c.ended || c.dialog != nil || t.abandoned {
		c.bye(d)
		return
	}
	if c.declinesSRTP(r) {
		t.abandoned = true // a second phone may still answer it
		c.replaceDialog(d)
		return
	}
	c.dialog = d
	c.ringEnd.stop()
	answer, err := c.sdp.readAnswer(r)
	if early, ok := c.early[tag]; ok && errors.Is(err, errNoSDP) {
		answer, err = early, nil
	}
	if err != nil {
		c.end(component.CallFailed, fmt.Errorf("the phone's answer: %w", err))
		return
	}
	c.answered = readHeaders(r.Headers())
	c.line.setRemote(c.sdp.agreed(answer))
	c.line.answer()
	c.report(component.CallStatus{State: component.CallAnswered})
	c.session.useUpdate = slices.Contains(values(r, "Allow"), "update")
	c.sessionAccepted(r)
	c.watchMedia()
	c.watchConnection()
}

// redirects returns the targets of a 3xx by preference. It never leaves TLS.
func (c *call) redirects(r *sip.Response) (targets []target) {
	var contacts []*sip.ContactHeader
	for _, h := range r.GetHeaders("Contact") {
		if contact, ok := h.(*sip.ContactHeader); ok && contact.Address.Host != "" && strings.HasPrefix(contact.Address.Scheme, "sip") {
			contacts = append(contacts, contact)
		}
	}
	preference := func(contact *sip.ContactHeader) float64 {
		q, _ := strconv.ParseFloat(contact.Params.GetOr("q", "1"), 64)
		return q
	}
	slices.SortStableFunc(contacts, func(a, b *sip.ContactHeader) int { return cmp.Compare(preference(b), preference(a)) })
	for _, contact := range contacts[:min(len(contacts), maxHops)] {
		uri := contact.Address
		uri.Headers = nil
		transport := transportOf(uri, c.account.transport)
		if c.account.transport == overTLS && transport != overTLS || !slices.Contains([]string{overUDP, overTCP, overTLS}, transport) {
			continue
		}
		port := uri.Port
		if strings.EqualFold(uri.Host, c.account.host) && transport == c.account.transport {
			port = cmp.Or(port, c.account.port)
		}
		hops, _ := resolve(c.wanted, c.agent.dns, transport, uri.Host, port) // without any, the 3xx ends the call
		for _, h := range hops {
			targets = append(targets, target{uri, h})
		}
	}
	return targets
}

func transportOf(uri sip.Uri, otherwise string) string {
	if uri.IsEncrypted() {
		return overTLS
	}
	transport, _ := parameter(uri.UriParams, "transport")
	return cmp.Or(strings.ToLower(transport), otherwise)
}

// refusal is a final response as the cause of a call's end.
type refusal struct{ *sip.Response }

func (r refusal) Error() string { return statusLine(r.Response) }

func (c *call) endUnanswered(cause error) {
	r, refused := errors.AsType[refusal](cause)
	if !refused {
		c.end(component.CallUnreachable, cause)
		return
	}
	reason := component.CallRejected
	switch r.StatusCode {
	case sip.StatusBusyHere, sip.StatusGlobalBusyEverywhere:
		reason = component.CallBusy
	case sip.StatusGlobalDecline:
		reason = component.CallDeclined
	case sip.StatusRequestTimeout, sip.StatusTemporarilyUnavailable, sip.StatusRequestTerminated:
		reason = component.CallNoAnswer
	case sip.StatusNotFound, sip.StatusGone, sip.StatusAddressIncomplete, sip.StatusGlobalDoesNotExistAnywhere:
		reason = component.CallNotFound
	}
	c.end(reason, cause)
}

// end reports why the call is over, and ends it at the far side. Only the first reason counts.
func (c *call) end(reason string, cause error) {
	if c.ended {
		return
	}
	c.ended = true
	status := component.CallStatus{State: component.CallEnded, Reason: c.settleTransfer(reason)}
	if cause != nil {
		status.Detail = cause.Error()
	}
	if r, refused := errors.AsType[refusal](cause); refused {
		status.SIPStatus = r.StatusCode
	}
	c.report(status)
	c.ringEnd.stop()
	c.session.stop()
	switch {
	case c.dialog != nil && reason != component.CallRemoteHangup:
		c.bye(c.dialog)
	case c.dialog == nil && c.incoming != nil:
		c.respondToInvite(reply{status: c.incoming.refusal})
	case c.dialog == nil && c.invite != nil && !c.invite.finished:
		c.invite.abandon()
	}
}
