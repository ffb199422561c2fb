package packetbus

import (
	"maps"
	"slices"
	"time"
)

const (
	// announceGap is the least time between two lists of a room's credits, unless one accompanies an ack.
	announceGap = 20 * time.Millisecond
	// creditLife is how long a list holds without a newer one.
	creditLife = 10 * time.Second
	// maxReceivers bounds the credits of one sender in a list. The others are merged into one for all receivers.
	maxReceivers = 8
)

// grant is the newest list of credits from a node.
type grant struct {
	list []credit
	at   time.Time
}

func (g grant) names(from string) bool {
	return slices.ContainsFunc(g.list, func(c credit) bool { return c.From == from })
}

// hasCredit reports whether all receivers of a packet have room for it, and uses up their credit if so.
// Commands of the backend never reach a client's backlog.
func (r *room) hasCredit(from *sender, p Packet, now time.Time) bool {
	if p.Control {
		return true
	}
	for port := range r.slow {
		if bytes, limited := port.intake.credit(p.From); limited && bytes <= 0 && p.addresses(port.Name) {
			return false
		}
	}
	var used []*credit
	for _, g := range r.grants {
		for i := range g.list {
			c := &g.list[i]
			if c.To != "" && !p.addresses(c.To) || now.Sub(g.at) >= creditLife {
				continue
			}
			if c.Others && p.From != "" && from.bytes >= c.Bytes && !g.names(p.From) {
				return false
			}
			if c.Others || c.From != p.From {
				continue
			}
			if !c.current { // its node could not count what was still in flight
				c.Bytes, c.current = c.Bytes-from.bytes, true
			}
			if used = append(used, c); c.Bytes <= 0 {
				return false
			}
		}
	}
	for _, c := range used {
		c.Bytes -= p.Cost()
	}
	return true
}

// announce sends the room's credits to the other nodes. If the last list is too recent, tick does it.
func (r *room) announce(now time.Time) {
	if r.slowAt = now; now.Sub(r.announcedAt) < announceGap {
		return
	}
	r.announcedAt = now
	for _, t := range r.outbox.targets {
		if l := t.link(); l != nil {
			l.addCredits(r)
		}
	}
}

func (r *room) tickCredits(now time.Time) {
	maps.DeleteFunc(r.grants, func(_ string, g grant) bool { return now.Sub(g.at) >= creditLife })
	if slowAt := r.slowAt; len(r.slow) > 0 {
		maps.DeleteFunc(r.slow, func(p *Port, _ struct{}) bool {
			return !p.intake.movedAt.IsZero() && now.Sub(p.intake.movedAt) >= moveHold
		})
		r.announce(now)
	} else if now.Sub(slowAt) < pollPeriod { // the empty list may be lost
		r.announce(now)
		r.slowAt = slowAt
	}
}

func (r *room) credits() credits {
	bySender, others := map[string][]credit{}, []credit(nil)
	for p := range r.slow {
		for from := range p.intake.accounts {
			// The backend's large credits would only lengthen the list.
			if bytes, _ := p.intake.credit(from); from != "" || bytes < backendBacklog {
				bySender[from] = append(bySender[from], credit{From: from, To: p.Name, Bytes: bytes})
			}
		}
		others = append(others, credit{Others: true, To: p.Name, Bytes: max(minShare, receiverBacklog/(len(p.intake.accounts)+1))})
	}
	all := credits{Room: r.id, List: merge(others)}
	for _, list := range bySender {
		all.List = append(all.List, merge(list)...)
	}
	return all
}

// merge keeps the smallest credits, and applies the last of them to all receivers.
func merge(list []credit) []credit {
	if len(list) > maxReceivers {
		slices.SortFunc(list, func(x, y credit) int { return x.Bytes - y.Bytes })
		list = list[:maxReceivers]
		list[maxReceivers-1].To = ""
	}
	return list
}
