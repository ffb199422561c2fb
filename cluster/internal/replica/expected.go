package replica

import (
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/room"
)

// ExpectedTracks estimates how many tracks a peer will receive once it is connected.
func (r *Replica) ExpectedTracks(id room.ID, peer string) (tracks int) {
	s := r.rooms[id]
	if s == nil || s.Entry(peer) == nil {
		return 0
	}
	if p := s.Entry(peer); p.Options != nil && p.Options.Manual {
		return placement.PeerTracks
	}
	for _, p := range s.ConnectedPeers() {
		if p.ID != peer {
			tracks += len(p.Presence.Tracks)
		}
	}
	for _, c := range s.Running().List {
		tracks += len(c.Tracks)
	}
	if tracks == 0 { // the call is only beginning
		return min(len(s.Peers())-1, placement.PeerTracks)
	}
	return tracks
}
