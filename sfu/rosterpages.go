package sfu

import (
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

const (
	firstRosterPage    = 32
	rosterPage         = 250
	rosterPageInterval = 50 * time.Millisecond
	// The second page follows the first assignment of slots by audioLead, so that the client starts its
	// audio first. A client that gets no slot waits for longestRosterDelay.
	audioLead          = 300 * time.Millisecond
	longestRosterDelay = time.Second
)

// rosterPages lists the endpoints that a client has not received since its join. It holds only ids, so
// that a late page cannot undo a change or a removal. The zero value has none.
type rosterPages struct {
	order   []string // of arrival; may include ids that are no longer unsent
	unsent  map[string]bool
	started bool
}

// first returns the first page, and keeps the rest. It has all components, because a participant must
// know of a recording before it publishes.
func (p *rosterPages) first(entries []*dialect.Entry) (page []*dialect.Entry) {
	p.unsent = make(map[string]bool, len(entries))
	for i, e := range entries {
		if i < firstRosterPage || e.Endpoint.Type != TypeWebRTC {
			page = append(page, e)
		} else {
			p.order, p.unsent[e.Endpoint.ID] = append(p.order, e.Endpoint.ID), true
		}
	}
	return page
}

// take returns those of ids that are unsent, and marks them as sent.
func (p *rosterPages) take(ids []string) (taken []string) {
	for _, id := range ids {
		if p.unsent[id] {
			delete(p.unsent, id)
			taken = append(taken, id)
		}
	}
	return taken
}

// next takes a page.
func (p *rosterPages) next() []string {
	n := min(rosterPage, len(p.order))
	page := p.take(p.order[:n])
	if p.order = p.order[n:]; p.done() {
		p.order, p.unsent = nil, nil
	}
	return page
}

func (p *rosterPages) done() bool { return len(p.unsent) == 0 }
