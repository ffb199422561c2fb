package relay

import (
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// MemberState is a member as other nodes learn it, after one change. It has no serial and no labels,
// which differ for each node.
type MemberState struct {
	Room   Room
	Member any // only identifies it
	Remote RemoteEndpoint
	Tracks []*forward.Track // in the order of Remote.Tracks
}

// changeQueue has the states that other nodes have not been sent yet, in the order of the changes.
type changeQueue struct {
	mu     sync.Mutex
	states []MemberState
	merged int // since the last take
}

// add replaces the member's last state if the queue is full, so the newest state always arrives.
func (q *changeQueue) add(s MemberState) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.states) >= maxRelayed {
		for i, waiting := range slices.Backward(q.states) {
			if waiting.Member == s.Member {
				q.states[i] = s
				q.merged++
				return
			}
		}
	}
	q.states = append(q.states, s)
}

func (q *changeQueue) take() (states []MemberState, merged int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	states, merged = q.states, q.merged
	q.states, q.merged = nil, 0
	return states, merged
}

// Changed sends a member's present state to its room's other nodes. Room.mu is held.
func (r *Relay) Changed(s MemberState) {
	r.changes.add(s)
	r.Later(nil)
}

// sendChanges sends the states that wait, and the data packets that are due. r.mu is held.
//
// Invariant: a packet follows the changes that its sender made before it, and precedes its sender's leave.
func (r *Relay) sendChanges() {
	packets := r.duePackets()
	states, merged := r.changes.take()
	if merged > 0 {
		r.engine.Log.Warn("the node is overloaded, so other nodes get only the newest state of some peers", "skipped_changes", merged)
	}
	for _, s := range states {
		if s.Remote.Gone {
			r.sendPackets(append(packets, r.duePackets()...))
			packets = nil
		}
		if shared := r.rooms[s.Room.ID()]; shared != nil && shared.room == s.Room {
			_ = run.Item("shared room", s.Room.ID(), func() { shared.memberChanged(s) })
		}
	}
	r.sendPackets(packets)
}
