package replica

import "slices"

// A node that was cut off for long has taken the others for dead, and its timers may have removed
// their peers. When it is back, nodes that know better refute that before they merge it, so that
// people who never lost each other notice nothing.

// refute corrects what an update says of peers that are connected at a seat that we hear.
func (r *Replica) refute(s *state, u *Update) (refuted bool) {
	present := func(p Peer) bool {
		_, heard := r.world.Heard()[p.Presence.Seat]
		return p.connected() && (heard || p.Presence.Seat == r.self)
	}
	leaves := map[string]bool{}
	for i := range u.Peers {
		theirs := &u.Peers[i]
		ours := s.peers[theirs.ID]
		if ours == nil || !present(ours.Peer) {
			continue
		}
		merged, known := ours.Peer, ours.Presence
		merged.merge(*theirs)
		if known.Doubts = merged.Presence.Doubts; !merged.Presence.Connected && known.compare(merged.Presence) == 0 {
			known.Doubts++
			merged.Presence, refuted = known, true
		}
		if merged.Presence.Connected && merged.Expired.Value {
			merged.Expired, refuted = write(r, false), true
		}
		*theirs, leaves[merged.ID] = merged, !merged.connected()
	}
	if u.Purged.Value && u.Life.At == s.Life.At && u.Purged.At.Compare(s.Purged.At) > 0 &&
		slices.ContainsFunc(s.sorted(), func(p *peerState) bool { return present(p.Peer) && !leaves[p.ID] && !s.auxiliary(&p.Peer) }) {
		u.Purged, refuted = write(r, false), true
	}
	return refuted
}

// retracts reports whether a record takes back what this node has told the Outside, which then has
// to hear of that from this node, too.
func (p *peerState) retracts(in Peer, self Node) bool {
	return !p.connected() && in.connected() && (p.givenUp == in.Presence.Generation || p.Expired.Value && p.Expired.At.Node == self)
}
