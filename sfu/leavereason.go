package sfu

import (
	"cmp"
	"slices"
)

// The reasons that the SFU determines itself, spelled as in room.Disconnect.
const (
	reasonCrashed        = "crashed"
	reasonConnectionLost = "connection_lost"
	reasonNodeLost       = "node_lost"
)

// isDeliberate takes a reason as room.Disconnect spells it.
func isDeliberate(reason string) bool {
	return reason == "left" || reason == "moved_out" || reason == "removed"
}

// Interrupted reports whether the endpoint is likely to return, because it changes its connection or
// the server has failed it.
func (e EndpointRemoved) Interrupted() bool {
	return e.absent || slices.Contains([]string{
		reasonCrashed, reasonNodeLost, "replaced", "unknown",
		"SERVER_SHUTDOWN", "STATE_MISMATCH", "DUPLICATE_IDENTITY", // of LiveKit's dialect
	}, e.reason)
}

// SetLeaveReason says why the peer's session is about to end, for the clients whose protocol reports
// that. The first reason counts. Without one, the peer has left by its own choice.
func (p *Peer) SetLeaveReason(reason string) {
	r := p.room
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.member(p.id); m != nil {
		if s, ok := m.endpoint.(*session); ok && s.peer == p {
			m.reason = cmp.Or(m.reason, reason)
			m.flushUpdates()
		}
	} else if a := r.absent[p.id]; a != nil && r.peers[p.id] == p {
		a.reason = reason
	}
}

// SetLeaveReason says why a peer no longer counts as connected. It precedes the Expect without that peer,
// and covers a node that is lost, or that leaves the room before it has reported the peer's end.
func (r *Relay) SetLeaveReason(roomID, peer, reason string) {
	room := r.localRoom(roomID)
	if room == nil {
		return
	}
	room.mu.Lock()
	defer room.mu.Unlock()
	if m := room.member(peer); m != nil && m.isShadow() {
		m.reason = reason
	} else if a := room.absent[peer]; a != nil {
		a.reason = reason
	}
}

// SetLeaveReason is that of Peer, for another kind of endpoint.
func (m *Member) SetLeaveReason(reason string) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	m.reason = cmp.Or(m.reason, reason)
}
