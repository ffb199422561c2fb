package sfu

import (
	"slices"
	"sync"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// memberState is a member as other nodes learn it, after one change. It has no serial and no labels,
// which differ for each node.
type memberState struct {
	member *Member
	remote remoteEndpoint
	tracks []*Track // in the order of remote.Tracks
}

// state is called with Room.mu held.
func (m *Member) state() memberState {
	s := memberState{member: m, tracks: slices.Clone(m.tracks), remote: remoteEndpoint{
		Gone: m.gone, Retired: m.retired, Withheld: m.withheld,
		ID: m.info.ID, Type: m.info.Type, Identity: m.info.Identity, Metadata: forward.RawJSON(m.info.Metadata),
	}}
	if m.gone {
		s.remote.Reason = m.reason
	}
	for _, t := range m.tracks {
		s.remote.Tracks = append(s.remote.Tracks, forward.Describe(t))
	}
	return s
}

// visibleStates omits the endpoints of other nodes.
func (r *Room) visibleStates() (list []memberState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.members {
		if !m.isShadow() {
			list = append(list, m.state())
		}
	}
	return list
}

// changeQueue has the states that other nodes have not been sent yet, in the order of the changes.
type changeQueue struct {
	mu     sync.Mutex
	states []memberState
	merged int // since the last take
}

// add replaces the member's last state if the queue is full, so the newest state always arrives.
func (q *changeQueue) add(s memberState) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.states) >= maxRelayed {
		for i, waiting := range slices.Backward(q.states) {
			if waiting.member == s.member {
				q.states[i] = s
				q.merged++
				return
			}
		}
	}
	q.states = append(q.states, s)
}

func (q *changeQueue) take() (states []memberState, merged int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	states, merged = q.states, q.merged
	q.states, q.merged = nil, 0
	return states, merged
}

// sendChanges sends the states that wait, and the data packets that are due. r.mu is held.
//
// Invariant: a packet follows the changes that its sender made before it, and precedes its sender's leave.
func (r *Relay) sendChanges() {
	packets := r.engine.packets.outgoing()
	states, merged := r.changes.take()
	if merged > 0 {
		r.engine.log.Warn("the node is overloaded, so other nodes get only the newest state of some peers", "skipped_changes", merged)
	}
	for _, s := range states {
		if s.remote.Gone {
			r.sendPackets(append(packets, r.engine.packets.outgoing()...))
			packets = nil
		}
		if shared := r.rooms[s.member.room.id]; shared != nil && shared.room == s.member.room {
			shared.memberChanged(s)
		}
	}
	r.sendPackets(packets)
}
