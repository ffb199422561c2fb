package directory

import "github.com/fjord-media/fjord/sfu/internal/dialect"

const (
	// FirstRosterPage is the size of the first page, apart from components.
	FirstRosterPage = 32
	rosterPage      = 250
)

// RosterPages lists the endpoints that a client has not received since its join. It holds only ids, so
// that a late page cannot undo a change or a removal. The zero value has none.
type RosterPages struct {
	order  []string // of arrival; may include ids that are no longer unsent
	unsent map[string]bool
}

// First returns the first page, and keeps the rest. It has all components, because a participant must
// know of a recording before it publishes.
func (p *RosterPages) First(entries []*dialect.Entry) (page []*dialect.Entry) {
	p.unsent = make(map[string]bool, len(entries))
	for i, e := range entries {
		if i < FirstRosterPage || e.Endpoint.Type != dialect.TypeWebRTC {
			page = append(page, e)
		} else {
			p.order, p.unsent[e.Endpoint.ID] = append(p.order, e.Endpoint.ID), true
		}
	}
	return page
}

// Take returns those of ids that are unsent, and marks them as sent.
func (p *RosterPages) Take(ids []string) (taken []string) {
	for _, id := range ids {
		if p.unsent[id] {
			delete(p.unsent, id)
			taken = append(taken, id)
		}
	}
	return taken
}

// Next takes a page.
func (p *RosterPages) Next() []string {
	n := min(rosterPage, len(p.order))
	page := p.Take(p.order[:n])
	if p.order = p.order[n:]; p.Done() {
		p.order, p.unsent = nil, nil
	}
	return page
}

// Done reports whether all pages have been taken.
func (p *RosterPages) Done() bool { return len(p.unsent) == 0 }
