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
	select {
	case <-p.over: // it has called forget already
	default:
		o.peers[c] = p
	}
}

func (o *OfferSessions) forget(c token.Claims, p *offerer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.peers[c] == p {
		delete(o.peers, c)
	}
}

func (o *OfferSessions) find(c token.Claims) *offerer {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.peers[c]
}

// End ends a peer's session, and reports whether it had one.
func (o *OfferSessions) End(c token.Claims) bool {
	p := o.find(c)
	if p == nil {
		return false
	}
	p.end(nil)
	return true
}

// EndSession is End for the session with an id only. "" is any session.
func (o *OfferSessions) EndSession(c token.Claims, id string) bool {
	p := o.find(c)
	return p != nil && p.endSession(id)
}
