package sip

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/run"
)

var errAgentClosed = errors.New("the node is stopping")

// provider is the registration and the connections of an account. Components with the same account
// share one: they have the same Contact, so one's unregistration would end the others'.
type provider struct {
	agent   *Agent
	account account

	ready chan struct{} // closed when calls can begin, or err is set
	err   error         // of the first registration
	done  chan struct{} // closed when it has unregistered

	users     int // guarded by agent.mu
	used      context.Context
	endUse    context.CancelFunc
	lifetime  context.Context
	terminate context.CancelFunc

	working    atomic.Pointer[hop]     // the server that accepted the latest registration
	mapping    atomic.Pointer[mapping] // nil unless a registrar has reported one
	connecting chan struct{}           // a lock for streams that waiters can give up on
	streams    map[hop]*stream
}

// acquire returns the provider of an account, which the caller must release.
func (a *Agent) acquire(account account) (*provider, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.open(); err != nil {
		return nil, err
	}
	previous := a.providers[account]
	if previous != nil && previous.used.Err() == nil {
		previous.users++
		return previous, nil
	}
	p := &provider{
		agent: a, account: account, ready: make(chan struct{}), done: make(chan struct{}), users: 1,
		connecting: make(chan struct{}, 1), streams: map[hop]*stream{},
	}
	p.lifetime, p.terminate = context.WithCancel(a.tasks.Context())
	p.used, p.endUse = context.WithCancel(p.lifetime)
	started := a.tasks.GoOwned("registration", nil, func(context.Context) error {
		defer p.remove()
		if previous != nil { // its unregistration must not follow this registration
			previous.terminate()
			<-previous.done
		}
		err := run.Item("SIP account at", account.host, func() {
			if account.register {
				p.keepRegistered()
			} else {
				p.keepTrunk()
			}
		})
		if err != nil {
			p.fail(err)
		}
		return nil
	})
	if !started {
		return nil, errAgentClosed
	}
	a.providers[account] = p
	return p, nil
}

// fail releases the components that wait for the first registration.
func (p *provider) fail(err error) {
	select {
	case <-p.ready:
	default:
		p.err = err
		close(p.ready)
	}
}

// keepTrunk waits until the provider has no users. A trunk may check the node with OPTIONS before
// the node has sent it anything.
func (p *provider) keepTrunk() {
	close(p.ready)
	hops, _ := p.servers(p.used) // a call reports the failure
	for _, h := range hops {
		p.agent.remember(h.address.Addr())
	}
	<-p.used.Done()
}

// retain adds a user to a provider that has one.
func (p *provider) retain() {
	p.agent.mu.Lock()
	defer p.agent.mu.Unlock()
	p.users++
}

func (p *provider) release() {
	p.agent.mu.Lock()
	defer p.agent.mu.Unlock()
	if p.users--; p.users == 0 {
		p.endUse()
	}
}

func (p *provider) remove() {
	p.terminate()
	close(p.done)
	p.agent.mu.Lock()
	defer p.agent.mu.Unlock()
	if p.agent.providers[p.account] == p {
		delete(p.agent.providers, p.account)
	}
}

// servers resolves the account's address. The server that has the registration comes first, and those
// that have failed lately come last.
func (p *provider) servers(ctx context.Context) ([]hop, error) {
	hops, err := resolve(ctx, p.agent.dns, p.account.transport, p.account.host, p.account.port)
	p.agent.unresponsive.moveBack(hops)
	working := p.working.Load()
	if working == nil {
		return hops, err
	}
	return append([]hop{*working}, slices.DeleteFunc(hops, func(h hop) bool { return h == *working })...), nil
}

// connect returns a link to a server, over the open connection if there is one.
func (p *provider) connect(ctx context.Context, to hop) (link, error) {
	if to.transport == overUDP {
		return link{hop: to}, nil
	}
	select {
	case p.connecting <- struct{}{}:
		defer func() { <-p.connecting }()
	case <-ctx.Done():
		return link{}, ctx.Err()
	}
	if s := p.streams[to]; s != nil && s.ctx.Err() == nil {
		return link{hop: to, stream: s}, nil
	}
	s, err := p.agent.openStream(ctx, p.lifetime, to, p.account.fingerprint)
	if err != nil {
		delete(p.streams, to)
		return link{}, err
	}
	p.streams[to] = s
	return link{hop: to, stream: s}, nil
}
