package replica

import "github.com/fjord-media/fjord/room"

// SetOrigin sets the Presence.Origin of a peer that is connected here.
func (r *Replica) SetOrigin(id room.ID, peer, region string) {
	s := r.rooms[id]
	if s == nil || !s.seated[peer].Connected || s.seated[peer].Origin == region {
		return
	}
	p := s.seated[peer]
	p.Origin = region
	p.Version++
	s.seated[peer] = p
	r.report(s, peer)
}
