package replica

import (
	"maps"
	"slices"

	"github.com/fjord-media/fjord/room"
)

// Connected says that a peer has joined the media of this node. generation is the Stamp of when
// its websocket came: of two connections the later one counts.
func (r *Replica) Connected(id room.ID, peer string, generation Stamp) {
	r.clock = max(r.clock, generation.Time)
	if s := r.rooms[id]; s != nil && s.peers[peer] != nil {
		s.seated[peer] = Presence{Generation: generation, Seat: r.self, Connected: true, Metadata: s.peers[peer].Presence.Metadata}
		r.report(s, peer)
	}
}

// Observe takes what has happened to a peer that is connected here.
func (r *Replica) Observe(peer string, e room.Event) {
	s := r.rooms[e.Room()]
	if s == nil || !s.seated[peer].Connected {
		return
	}
	p := s.seated[peer]
	p.Tracks = slices.Clone(p.Tracks)
	switch e := e.(type) {
	case room.PeerDisconnected, room.PeerDeleted:
		p.Connected, p.Tracks = false, nil
	case room.PeerCrashed:
		p.Connected, p.Tracks, p.Crash = false, nil, &Removal{Reason: e.Reason, Crashed: true}
	case room.PeerMetadataUpdated:
		p.Metadata = Raw(e.Metadata)
	case room.TrackAdded:
		p.Tracks = append(p.Tracks, TrackOf(e.Track))
	case room.TrackRemoved:
		p.Tracks = slices.DeleteFunc(p.Tracks, func(t Track) bool { return t.ID == e.Track.ID })
	case room.TrackMetadataUpdated:
		if i := findTrack(p.Tracks, e.Track.ID); i >= 0 {
			p.Tracks[i] = TrackOf(e.Track)
		}
	}
	p.Version++
	s.seated[peer] = p
	r.report(s, peer)
}

// Seated is the record of a peer, and whether it is to keep the connection that it has here. A peer
// that only a timer has removed does: the home could not know of it.
func (r *Replica) Seated(id room.ID, peer string) (p Peer, stays bool) {
	s := r.rooms[id]
	if s == nil || s.peers[peer] == nil {
		return Peer{}, false
	}
	own, p := s.seated[peer], s.peers[peer].Peer
	return p, own.Connected && p.Removed.Value == nil && own.Generation.Compare(p.Presence.Generation) >= 0
}

func (r *Replica) repeatReports(s *state) {
	for _, peer := range slices.Sorted(maps.Keys(s.seated)) {
		r.report(s, peer)
	}
}

// report tells the home what the room's records don't say yet of a peer that is seated here.
func (r *Replica) report(s *state, peer string) {
	own, p := s.seated[peer], s.peers[peer]
	if p == nil || p.Removed.Value != nil || own.Generation.Compare(p.Presence.Generation) < 0 {
		delete(s.seated, peer)
		return
	}
	if own.compare(p.Presence) < 0 { // we were taken for dead
		own.Doubts = p.Presence.Doubts + p.Presence.Doubts%2
		s.seated[peer] = own
	}
	report := Report{s.ID, peer, own}
	switch recorded := own.compare(p.Presence) == 0; {
	case recorded && !own.Connected:
		delete(s.seated, peer)
	case recorded && p.visible() && s.visible():
	case s.Home.Value == r.self:
		r.takeReport(report)
	default:
		r.world.Send(s.Home.Value, Message{Clock: r.clock, Report: &report})
	}
}

// takeReport writes down what a seat says. One that is lost or misdirected comes again.
func (r *Replica) takeReport(report Report) {
	s := r.rooms[report.Room]
	if s == nil || s.Home.Value != r.self || s.peers[report.Peer] == nil {
		return
	}
	h, p := s.Header, s.peers[report.Peer].Peer
	if p.Removed.Value != nil || report.Presence.compare(p.Presence) < 0 {
		return
	}
	p.Presence = report.Presence
	if p.Presence.Crash != nil {
		p.Removed = write(r, p.Presence.Crash)
	}
	if p.Presence.Connected && p.Expired.Value {
		p.Expired = write(r, false)
	}
	if p.Presence.Connected && h.Purged.Value {
		h.Purged = write(r, false)
	}
	r.commit(h, p)
}
