package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// heirDelay is how much longer each heir waits than the one before it. Two that claim at once do
// no harm: the later claim wins.
const heirDelay = 500 * time.Millisecond

// Lost reports whether neither this node nor any that it hears has signs of life from a node.
func (r *Replica) Lost(n Node) bool {
	for other, m := range r.world.Heard() {
		if other == n || slices.Contains(m.Hears, n) {
			return false
		}
	}
	return n != r.self
}

// considerTakeover claims a room whose owner is lost, when it is this node's turn.
//
// Every claim restarts the wait. Sending and receiving thousands of claims takes longer than
// heirDelay, so otherwise each standby would also claim the rooms of the other standbys.
func (r *Replica) considerTakeover(s *state, now time.Time, sinceClaim time.Duration) {
	if s.restored && r.conditions.Starting { // the other nodes may know a later owner, or a deletion
		return
	}
	home := s.Home.Value
	// A node without any heartbeats is more likely cut off itself. It must not take all the rooms.
	if !r.Lost(home) || len(s.seated) == 0 && (!s.Visible() || len(r.world.Heard()) == 0 && !r.world.Dead(home) && !r.resumesAlone(s, now)) {
		s.orphaned = time.Time{}
		return
	}
	if s.orphaned.IsZero() {
		s.orphaned = now
	}
	wait := time.Duration(r.turn(s))*heirDelay - min(now.Sub(s.orphaned), sinceClaim)
	if !r.world.Ended(home) {
		wait = max(wait, s.backoff-now.Sub(s.orphaned))
	}
	if wait > 0 {
		r.wake(s, now.Add(wait))
		return
	}
	r.claim(s)
}

// OutageLimit is how long components wait for their node before another one continues them.
const OutageLimit = 15 * time.Second

// resumesAlone reports whether a room's components have waited long enough for their owner after a
// restart of all nodes. Unlike a call, they have no client whose request would cause a Demand.
func (r *Replica) resumesAlone(s *state, now time.Time) bool {
	if s.restoredAt.IsZero() || s.Home.At.Time >= r.Since() || len(s.Running().List) == 0 {
		return false
	}
	due := s.restoredAt.Add(OutageLimit)
	if now.Before(due) {
		r.wake(s, due)
		return false
	}
	return true
}

// noteDistantClaim delays the next takeover of a room whose new owner seems lost. Records travel
// farther than heartbeats, so two nodes that are three connections apart take it from each other.
func (r *Replica) noteDistantClaim(s *state) {
	switch owner := s.Home.Value; {
	case r.Lost(owner):
		s.backoff = min(2*s.backoff+heirDelay/2, time.Minute)
	case owner != r.self:
		s.backoff = 0
	}
}

// Demand says that somebody has come here for a room. A node that is alone takes it over then.
func (r *Replica) Demand(id room.ID) {
	if s, err := r.find(id); err == nil && len(r.world.Heard()) == 0 && s.Home.Value != r.self {
		r.claim(s)
	}
}

func (r *Replica) claim(s *state) {
	r.endIfExpired(s)
	s.doubted = s.Home.Value
	if !s.restored || s.Home.At.Time >= r.Since() { // else the whole cluster has restarted
		r.world.TookOver(s.ID, s.Home.Value)
	}
	r.moveHome(s, r.self)
}

func (r *Replica) moveHome(s *state, to Node) {
	h := s.Header
	h.Home = write(r, to)
	r.commit(h)
}

// handOver makes the first standby the owner, and reports whether there is one.
func (r *Replica) handOver(s *state) bool {
	next, _ := r.successor(s)
	if next != "" {
		r.moveHome(s, next)
	}
	return next != ""
}

// HandOver gives a room of this node to another. It reports false if no node takes it.
func (r *Replica) HandOver(id room.ID) bool {
	s, err := r.find(id)
	return err != nil || s.Home.Value != r.self || r.handOver(s)
}

// reclaimPeriod keeps two nodes with components from taking a room from each other again and again.
const reclaimPeriod = 5 * time.Second

// reclaim rewrites an update that would move a room away from its running components, which happens
// when a network partition ends. It reports whether this node stays the owner.
func (r *Replica) reclaim(s *state, u *Update) bool {
	own, rival := s.Running(), u.Components.Value
	if !s.Visible() || s.Home.Value != r.self || own.Node != r.self || r.conditions.Evacuated || u.Over(s.Life.At) {
		return false
	}
	edits, contested := own.Edited.Compare(rival.Edited), rival.Node != r.self && rival.Node != ""
	switch now := r.world.Now(); {
	case u.Home.Value == r.self || u.Home.At.Compare(s.Home.At) <= 0:
		// The room stays, but a later record of the previous owner must not undo a request.
		if edits <= 0 || !contested || u.Components.At.Compare(s.ComponentsAt()) <= 0 {
			return false
		}
	case len(own.List) > 0 && (!contested || edits >= 0 && r.world.Ended(rival.Node)): // they run nowhere else
	case !contested, edits < 0, now.Sub(s.reclaimedAt) < reclaimPeriod:
		return false
	case edits > 0 || len(own.List) > 0 && r.hasMorePeers(s, u):
		s.reclaimedAt = now
	default:
		return false
	}
	u.Home, u.Components = write(r, r.self), write(r, own)
	return true
}

// hasMorePeers compares this node with the owner that an update names.
func (r *Replica) hasMorePeers(s *state, u *Update) bool {
	lead := s.MediaNodes()[r.self]
	for _, p := range u.Peers {
		if p.Connected() && p.Presence.Seat == u.Home.Value {
			lead--
		}
	}
	return cmp.Or(lead, cmp.Compare(u.Home.Value, r.self)) > 0
}
