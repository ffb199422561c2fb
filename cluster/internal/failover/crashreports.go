package failover

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Times of reports of other nodes.
const (
	// youngFor: a notification that was sent so long before the death of its node
	// has reached everybody, or it never will.
	youngFor = 2 * time.Second
	// reportWait is the pause before a report is acted upon: notifications that are still
	// under way to this node have arrived by then.
	reportWait = time.Second
	// reportLifetime is how long a report waits, beyond the grace period, for the death
	// to be noticed here.
	reportLifetime = 30 * time.Second
	// endedFor is how long it is remembered at least that a room has ended: longer
	// than a network is split, most of the time.
	endedFor   = time.Hour
	maxEnded   = 1 << 16 // rooms so remembered, twice
	maxReports = 1 << 14
)

// crashReport says that a room went with its node.
type crashReport struct {
	key
	at time.Time
}

// ReportLost takes the report of another node that young rooms went with their node. That
// one may have been killed after it had announced a new room to some nodes, or to a client,
// and not yet to the others: those announce its end nevertheless.
func (r *Rooms) ReportLost(node string, ids []room.ID, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		if len(r.reports) >= maxReports {
			return
		}
		r.reports = append(r.reports, crashReport{key{node, id}, now})
	}
}

// applyReports ends the rooms that other nodes have reported lost and of which this node has
// not heard.
func (r *Rooms) applyReports(now time.Time) (changes []Change) {
	kept := r.reports[:0]
	for _, w := range r.reports {
		_, over := r.ended.get(w.key)
		m := r.nodes[w.node]
		switch {
		case over, now.Sub(w.at) > r.grace+reportLifetime:
		case now.Sub(w.at) < reportWait, m == nil, !m.node.Declared:
			kept = append(kept, w)
		default:
			r.ended.put(w.key, end{at: now, inferred: true, creation: m.node.Creation}, now)
			changes = append(changes, Change{Room: Room{w.node, w.id, m.hooks[w.id]}, Event: room.RoomCrashed{ID: w.id, Reason: ErrNodeGone}, Lost: true, Creation: m.node.Creation})
		}
	}
	r.reports = kept
	return changes
}
