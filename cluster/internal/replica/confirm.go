package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/room"
)

// Ticket numbers a request for confirmation. Later ones are greater.
type Ticket uint64

// firstConfirmers is how many nodes are asked at first, so that the cost of a write does not grow
// with the cluster and one slow node does not delay it.
const firstConfirmers = 2

// rttStep is the difference below which RTTs count as equal.
const rttStep = 5 * time.Millisecond

// Confirm asks the nearest nodes to confirm a change of a room that this node has just made.
func (r *Replica) Confirm(id room.ID) Ticket { return r.ask(r.rooms[id], r.nearestConfirmers()) }

// ConfirmRTT is the longest RTT to the nodes that Confirm asks.
func (r *Replica) ConfirmRTT() (rtt time.Duration) {
	for _, n := range r.nearestConfirmers() {
		rtt = max(rtt, r.world.Heard()[n].ResponseTime)
	}
	return rtt
}

func (r *Replica) nearestConfirmers() []Node {
	nodes, heard := r.confirmers(), r.world.Heard()
	slices.SortStableFunc(nodes, func(a, b Node) int { return cmp.Compare(heard[a].ResponseTime/rttStep, heard[b].ResponseTime/rttStep) })
	return nodes[:min(len(nodes), firstConfirmers)]
}

// Reconfirm asks all nodes to confirm this node's earlier changes of a room. A stream loses nothing,
// so it carries the room at most once more, and only if its copy may have lacked the room.
func (r *Replica) Reconfirm(id room.ID) Ticket {
	s := r.rooms[id]
	if s == nil {
		return r.Ping()
	}
	for _, n := range r.streamNodes() {
		st := r.streams[n]
		if copied := st.out.complete && s.Home.Value == r.self; !copied && st.since >= s.resent {
			r.world.Send(n, r.message(s.Copy(r.world.Now())))
		}
	}
	s.resent = r.ask(s, r.confirmers())
	return s.resent
}

// Ping asks all nodes that confirm for a response.
func (r *Replica) Ping() Ticket { return r.ask(nil, r.confirmers()) }

// PollJoins covers a peer that has just connected on a node which had no part in its room. The
// function that it returns reports whether this replica has every such connection that began before
// the call. Nodes are asked only if the room has a disconnected peer.
func (r *Replica) PollJoins(id room.ID) (known func() bool) {
	var outside []Node
	s := r.rooms[id]
	if s != nil && s.HasDisconnectedPeer() {
		inside := r.Nodes(id)
		outside = slices.DeleteFunc(r.confirmers(), func(n Node) bool { return slices.Contains(inside, n) })
	}
	ticket := r.ask(nil, outside)
	return func() bool { // a node's response follows its earlier updates
		return !slices.ContainsFunc(outside, func(n Node) bool { return r.streams[n] != nil && r.streams[n].confirmed < ticket })
	}
}

func (r *Replica) ask(s *state, nodes []Node) Ticket {
	r.ticket++
	for _, n := range nodes {
		r.world.Send(n, Message{Clock: r.clock.Time, Confirm: r.ticket})
	}
	if s != nil {
		s.unconfirmed = r.ticket
	}
	return r.ticket
}

// confirmers lists the nodes that confirm copies and are not about to exit.
func (r *Replica) confirmers() (nodes []Node) {
	for _, n := range r.heardNodes() {
		if m := r.world.Heard()[n]; m.Confirms && !m.Stopping {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Alone reports whether no node could confirm a change.
func (r *Replica) Alone() bool { return len(r.confirmers()) == 0 }

// Confirmed reports whether another node has received a change of a room.
func (r *Replica) Confirmed(id room.ID, t Ticket) bool {
	for _, st := range r.streams {
		if st.since < t && t <= st.confirmed { // an earlier connection may have lost the change
			if s := r.rooms[id]; s != nil && s.unconfirmed == t {
				s.unconfirmed = 0
			}
			return true
		}
	}
	return false
}

// Unconfirmed reports whether the last change that was requested in a room may exist only here.
func (r *Replica) Unconfirmed(id room.ID) bool {
	s := r.rooms[id]
	return s != nil && s.unconfirmed != 0
}

// Responses counts the nodes that confirm: those that have responded to a ticket or a later one,
// and the others.
func (r *Replica) Responses(t Ticket) (received, missing int) {
	for _, n := range r.confirmers() {
		if st := r.streams[n]; st != nil && st.confirmed >= t {
			received++
		} else {
			missing++
		}
	}
	return received, missing
}
