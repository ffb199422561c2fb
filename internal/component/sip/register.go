package sip

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	registerExpiry = 10 * time.Minute
	// registerPeriod is Fishjam's. It is far below the expiry.
	registerPeriod = 45 * time.Second
	// registerBackoff is the delay after the first failure. It doubles up to registerPeriod.
	registerBackoff = 5 * time.Second
	// After maxRefusals of a password in a row, attempts are refusedWait apart. A PBX bans the whole
	// address, with all its accounts, after about eight failures in ten minutes.
	maxRefusals = 3
	refusedWait = 10 * time.Minute
	// maxRetryAfter bounds the wait that a registrar can ask for.
	maxRetryAfter = time.Hour
)

// registration is an account's binding at its registrar (RFC 3261 §10.2).
type registration struct {
	*exchange
	provider *provider
	tag      string
	expiry   time.Duration

	link      link                  // of the latest request
	contact   string                // that the registrar may have
	corrected bool                  // the latest renewal has made the next one due at once
	due       bool                  // a renewal
	servers   atomic.Pointer[[]hop] // of the latest renewal
	failure   atomic.Pointer[RegistrationFailure]
	stream    atomic.Pointer[stream] // of link
	proved    bool                   // the latest request had the password
	refusals  int                    // of the password, in a row
}

// RegistrationFailure says why the latest renewal has failed.
type RegistrationFailure struct {
	Reason error
	Status int       // of the registrar's response, or 0 without one
	Since  time.Time // of the first failure in a row
}

// registrarError is a final response that is not a success.
type registrarError struct {
	status     int
	line       string
	retryAfter time.Duration
}

func (e registrarError) Error() string { return e.line }

func newRegistration(p *provider) *registration {
	return &registration{exchange: p.agent.newExchange(p, nil), provider: p, tag: rand.Text(), expiry: registerExpiry}
}

// Registration keeps the account of a trunk registered. Unlike that of a component, it retries a first failure
// too, and it can end while the account's calls continue.
type Registration struct {
	// Done is closed when it has unregistered.
	Done <-chan struct{}

	binding *registration
}

// Register registers an account until ctx is done, after Check. It returns at once.
func (a *Agent) Register(ctx context.Context, o Outgoing) (*Registration, error) {
	account, _ := o.account()
	p, err := a.acquire(account)
	if err != nil {
		return nil, err
	}
	r, done := newRegistration(p), make(chan struct{})
	end := func() {
		defer close(done)
		defer p.release()
		p.working.Store(nil)
		r.close()
	}
	if !a.tasks.GoOwned("registration", nil, func(context.Context) error {
		defer end()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer run.OnDone(p.lifetime, run.EndNode, cancel)()
		err := run.Item("registration at", account.host, func() { r.maintain(ctx, 0) })
		if err != nil {
			r.stayFailed(ctx, err)
		}
		return nil
	}) {
		end()
		return nil, errAgentClosed
	}
	return &Registration{Done: done, binding: r}, nil
}

// stayFailed follows a panic. The caller of Register replaces a registration that has ended, which must
// not send the registrar a request every few seconds.
func (r *registration) stayFailed(ctx context.Context, cause error) {
	r.provider.working.Store(nil)
	r.noteFailure(cause)

	select {
	case <-ctx.Done():
	case <-time.After(registerPeriod):
	}
}

// Registered reports whether the latest renewal has succeeded.
func (r *Registration) Registered() bool { return r.binding.provider.working.Load() != nil }

// Failure is nil before the first result, after a success, and once the registration is ending.
func (r *Registration) Failure() *RegistrationFailure { return r.binding.failure.Load() }

// Renew registers again now.
func (r *Registration) Renew() { r.binding.offer(func() { r.binding.due = true }) }

// Delivers reports whether a call comes from one of the registrar's servers.
func (r *Registration) Delivers(i *Invite) bool {
	servers := r.binding.servers.Load()
	return servers != nil && slices.ContainsFunc(*servers, func(h hop) bool { return h.address.Addr() == i.Source && h.transport == i.link.transport })
}

// Carries reports whether a call has come on the registration's own connection. It is false over UDP, where
// all accounts share one socket.
func (r *Registration) Carries(i *Invite) bool {
	return i.link.stream != nil && i.link.stream == r.binding.stream.Load()
}

// keepRegistered registers until the provider has no users, and then unregisters. Only a failure
// of the first registration is final.
func (p *provider) keepRegistered() {
	r := newRegistration(p)
	defer r.close()
	delay, err := r.renew(p.used)
	if err != nil && p.used.Err() == nil {
		p.err = fmt.Errorf("register with %s: %w", p.account.host, err)
		p.endUse() // the next component starts over
		close(p.ready)
		return
	}
	close(p.ready)
	r.maintain(p.used, delay)
}

// maintain renews after a delay and until ctx is done, and then unregisters.
func (r *registration) maintain(ctx context.Context, delay time.Duration) {
	p := r.provider
	for backoff := registerBackoff; r.sleep(ctx, delay); {
		var err error
		registered := p.working.Load() != nil
		reconnects := registered && !r.link.isOpen()
		if delay, err = r.renew(ctx); err == nil {
			backoff, r.refusals = registerBackoff, 0
			r.failure.Store(nil)
			if !registered {
				p.agent.Logger.Info("SIP account has registered", "registrar", p.account.host, "username", p.account.username)
			}
		} else if ctx.Err() == nil {
			delay = max(backoff, r.leastWait(err))
			if !reconnects { // that attempt came at once, and must not delay the later ones
				backoff = min(2*backoff, registerPeriod)
			}
			r.noteFailure(err)
			p.agent.Logger.Warn("SIP registration failed, calls continue", "registrar", p.account.host, "username", p.account.username, "reason", err, "retry_in", delay)
		}
	}
	r.failure.Store(nil) // a silent registrar delays the end
	if r.contact != "" && r.refusals < maxRefusals {
		_, _ = r.request(p.lifetime, r.link.hop, 0, transactionTimeout) // else the binding expires
	}
}

// leastWait counts a refusal of the password, and returns how long the registrar must not get another request.
func (r *registration) leastWait(err error) time.Duration {
	response, responded := errors.AsType[registrarError](err)
	if !responded {
		return 0
	}
	if !r.proved || !slices.Contains([]int{sip.StatusUnauthorized, sip.StatusForbidden, sip.StatusProxyAuthRequired}, response.status) {
		return response.retryAfter
	}
	r.refusals++
	if r.refusals < maxRefusals {
		return response.retryAfter
	}
	return max(response.retryAfter, refusedWait)
}

// retryAfter reads a header such as "300 (maintenance);duration=60" (RFC 3261 §20.33). It is 0 without one.
func retryAfter(response *sip.Response) time.Duration {
	list := values(response, "Retry-After")
	if len(list) == 0 {
		return 0
	}
	rest := strings.TrimLeft(list[0], "0123456789")
	return min(parseSeconds(strings.TrimSuffix(list[0], rest)), maxRetryAfter)
}

func (r *registration) noteFailure(err error) {
	failure := RegistrationFailure{Reason: err, Since: time.Now()}
	if previous := r.failure.Load(); previous != nil {
		failure.Since = previous.Since
	}
	if response, ok := errors.AsType[registrarError](err); ok {
		failure.Status = response.status
	}
	r.failure.Store(&failure)
}

// sleep waits for the next renewal, which comes at once if the connection closes. Connections begin at
// least registerBackoff apart, because a registrar may close each one. It returns false when ctx is done.
func (r *registration) sleep(ctx context.Context, delay time.Duration) bool {
	r.due = false
	defer r.after(delay, func() { r.due = true }).stop()
	defer r.keepAlive(func() link { return r.link }).stop()
	var reconnect *timer
	if s := r.link.stream; s != nil && r.provider.working.Load() != nil {
		defer r.when(s.ctx, func() { reconnect = r.after(registerBackoff-time.Since(s.opened), func() { r.due = true }) }).stop()
	}
	r.run(ctx, func() bool { return r.due })
	reconnect.stop()
	return ctx.Err() == nil
}

// renew registers at the first server that is available, and returns the time to the next renewal.
func (r *registration) renew(ctx context.Context) (time.Duration, error) {
	hops, err := r.provider.servers(ctx)
	if len(hops) > 0 {
		r.servers.Store(&hops)
	}
	for i, to := range hops {
		timeout := failoverTimeout
		if i == len(hops)-1 {
			timeout = transactionTimeout
		}
		var response *sip.Response
		response, err = r.request(ctx, to, r.expiry, timeout)
		if err == nil && response.StatusCode == sip.StatusIntervalToBrief {
			if least, _ := secondsIn(response, "Min-Expires"); least > r.expiry {
				r.expiry = least
				response, err = r.request(ctx, to, r.expiry, timeout)
			}
		}
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if err != nil {
			continue
		}
		if response.IsSuccess() {
			r.provider.working.Store(&to)
			return r.nextRenewal(response), nil
		}
		err = registrarError{status: response.StatusCode, line: statusLine(response), retryAfter: retryAfter(response)}
		if response.StatusCode != sip.StatusServiceUnavailable {
			break
		}
	}
	r.provider.working.Store(nil)
	return 0, err
}

// nextRenewal is the delay after a success. It is 0 if the response has revealed another Contact, but
// not twice in a row, because a NAT may change the address for every request.
func (r *registration) nextRenewal(response *sip.Response) time.Duration {
	r.learnMapping(response)
	r.corrected = !r.corrected && r.contact != r.exchange.contact(r.link)
	if r.corrected {
		return 0
	}
	return min(r.granted(response)/2, registerPeriod)
}

// request sends a REGISTER and returns its final response. An expiry of 0 unregisters. It retries once
// if the connection turns out to be dead.
func (r *registration) request(ctx context.Context, to hop, expiry, timeout time.Duration) (*sip.Response, error) {
	response, retry, err := r.attempt(ctx, to, expiry, timeout)
	if retry {
		response, _, err = r.attempt(ctx, to, expiry, timeout)
	}
	return response, err
}

func (r *registration) attempt(ctx context.Context, to hop, expiry, timeout time.Duration) (response *sip.Response, retry bool, err error) {
	l, err := r.provider.connect(ctx, to)
	if err != nil {
		return nil, false, err
	}
	user, previous := r.account.user(), r.contact
	r.stream.Store(l.stream)
	if r.link = l; expiry > 0 {
		r.contact = r.exchange.contact(l)
	}
	headers := append(capabilities(), sip.NewHeader("Contact", r.contact), sip.NewHeader("Expires", formatSeconds(expiry)))
	if previous != "" && previous != r.contact { // that of a closed connection, or from before a correction
		headers = append(headers, sip.NewHeader("Contact", previous+";expires=0"))
	}
	t := r.start(l, request{
		method: sip.REGISTER, target: r.account.uri(""), from: r.account.identity(user) + ";tag=" + r.tag, to: r.account.identity(user), headers: headers,
	}, func(res *sip.Response, failure error) { response, err = res, failure })
	t.shorten(timeout)
	r.run(ctx, func() bool { return t.finished })
	t.finish()
	r.proved = len(t.request.credentials) > 0
	return response, ctx.Err() == nil && t.deservesRetry(err), cmp.Or(ctx.Err(), err)
}

// granted is the expiry that the registrar chose (RFC 3261 §10.2.4).
func (r *registration) granted(response *sip.Response) time.Duration {
	var own sip.Uri
	_, _ = sip.ParseAddressValue(r.contact, &own, nil)
	granted, _ := secondsIn(response, "Expires")
	contacts := response.GetHeaders("Contact")
	for _, h := range contacts {
		// A registrar may rewrite the address of a client behind a NAT.
		if c, ok := h.(*sip.ContactHeader); ok && (len(contacts) == 1 || c.Address.Endpoint() == own.Endpoint()) {
			expires, _ := parameter(c.Params, "expires")
			granted = cmp.Or(parseSeconds(expires), granted)
		}
	}
	return max(cmp.Or(granted, r.expiry), 2*time.Second)
}
