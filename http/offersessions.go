package httpapi

import (
	"sync"

	"github.com/fjord-media/fjord/http/token"
)

// OfferSessions are the WHIP and WHEP sessions of a node. The zero value is ready for use.
type OfferSessions struct {
	mu    sync.Mutex
	peers map[token.Claims]*offerer
}

func (o *OfferSessions) add(c token.Claims, p *offerer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.peers == nil {
		o.peers = map[token.Claims]*offerer{}
	}
	o.peers[c] = p
}

func (o *OfferSessions) forget(c token.Claims, p *offerer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.peers[c] == p {
		delete(o.peers, c)
	}
}

// End ends a peer's session, and reports whether it had one.
func (o *OfferSessions) End(c token.Claims) bool {
	o.mu.Lock()
	p := o.peers[c]
	o.mu.Unlock()
	if p == nil {
		return false
	}
	p.end(nil)
	return true
}
