package replica

import (
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// A node that was cut off for long has taken the others for dead, and its timers may have removed
// their peers. When it is back, nodes that know better refute that before they merge it, so that
// people who never lost each other notice nothing.

// refute corrects what an update says of peers that are connected at a seat that we hear.
func (r *Replica) refute(s *state, u *Update) (refuted bool) {
	present := func(p Peer) bool {
		_, heard := r.world.Heard()[p.Presence.Seat]
		return p.Connected() && (heard || p.Presence.Seat == r.self)
	}
	leaves := map[string]bool{}
	for i := range u.Peers {
		theirs := &u.Peers[i]
		ours := s.Entry(theirs.ID)
		if ours == nil || !present(ours.Peer) {
			continue
		}
		merged, known := ours.Peer, ours.Presence
		merged.Merge(*theirs)
		if known.Doubts = merged.Presence.Doubts; !merged.Presence.Connected && known.Compare(merged.Presence) == 0 {
			known.Doubts++
			merged.Presence, refuted = known, true
		}
		if merged.Presence.Connected && merged.Expired.Value {
			merged.Expired, refuted = write(r, false), true
		}
		*theirs, leaves[merged.ID] = merged, !merged.Connected()
	}
	if u.Purged.Value && u.Life.At == s.Life.At && u.Purged.At.Compare(s.Purged.At) > 0 &&
		slices.ContainsFunc(s.Peers(), func(p *roomrecord.PeerState) bool { return present(p.Peer) && !leaves[p.ID] && !s.Auxiliary(&p.Peer) }) {
		u.Purged, refuted = write(r, false), true
	}
	return refuted
}

// hasLostPeer reports whether a peer was lost with a node that is not known to have ended. If that
// node is only cut off, the peer may be connected there.
func (s *state) hasLostPeer(ended func(Node) bool) bool {
	for _, p := range s.Whole().Peers {
		if p.Presence.Reason == room.NodeLost && !ended(p.Presence.Seat) {
			return true
		}
	}
	return false
}
