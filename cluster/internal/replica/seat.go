package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/room"
)

// Connected says that a peer has joined the media of this node. generation is the Stamp of when
// its websocket came: of two connections the later one counts. A peer that still counts as connected
// keeps its tracks. They are returned: the caller removes those that it does not publish again.
func (r *Replica) Connected(id room.ID, peer string, generation Stamp, signaling room.Signaling) (kept []Track) {
	r.clock = max(r.clock, generation.Time)
	s := r.rooms[id]
	if s == nil || s.peers[peer] == nil {
		return nil
	}
	before := s.peers[peer].Presence
	if own, ok := s.seated[peer]; ok && own.compare(before) > 0 {
		before = own
	}
	delete(s.interrupted, peer)
	since := before.Since
	if !before.Connected || since == 0 {
		since = r.world.Now().UnixMilli()
	}
	s.seated[peer] = Presence{
		Generation: generation, Seat: r.self, Connected: true, Since: since, Signaling: signaling, Metadata: s.peers[peer].Presence.Metadata, Tracks: before.Tracks,
	}
	r.report(s, peer)
	return before.Tracks
}

// WillResume says that the client of a peer that is connected here has announced resume.
func (r *Replica) WillResume(id room.ID, peer string) {
	if s := r.rooms[id]; s != nil && s.seated[peer].Connected && !s.seated[peer].Resumes {
		p := s.seated[peer]
		p.Resumes, p.Version = true, p.Version+1
		s.seated[peer] = p
		r.report(s, peer)
	}
}

// SetSignaling updates the record of a peer that is connected here. A client that replaces another
// on the same media node continues its Presence, but may signal differently.
func (r *Replica) SetSignaling(id room.ID, peer string, signaling room.Signaling) {
	s := r.rooms[id]
	if s == nil || !s.seated[peer].Connected || s.seated[peer].Signaling == signaling {
		return
	}
	p := s.seated[peer]
	p.Signaling = signaling
	p.Version++
	s.seated[peer] = p
	r.report(s, peer)
}

// SetTarget says that a connection of this node is moving to another, or with "" that it is not.
// The other nodes share the room with the target from then on.
func (r *Replica) SetTarget(id room.ID, peer string, target Node) {
	if s := r.rooms[id]; s != nil && s.seated[peer].Connected {
		p := s.seated[peer]
		p.Target, p.Version = target, p.Version+1
		s.seated[peer] = p
		r.report(s, peer)
	}
}

// ReconnectWait is how long a peer counts as connected after a node has closed or lost its websocket.
const ReconnectWait = room.ResumeWait

// Interrupt says that this node is closing a peer's connection, and expects the client to reconnect
// within ReconnectWait of since. The peer is reported as disconnected only if it does not.
func (r *Replica) Interrupt(id room.ID, peer string, since time.Time) {
	s := r.rooms[id]
	if s == nil || !s.seated[peer].Connected || s.seated[peer].Interrupted {
		return
	}
	if s.interrupted == nil {
		s.interrupted = map[string]time.Time{}
	}
	p := s.seated[peer]
	p.Interrupted, p.Version = true, p.Version+1
	s.seated[peer], s.interrupted[peer] = p, since
	r.report(s, peer)
}

// Interrupted reports whether Interrupt was called for the peer's latest connection to this node.
func (r *Replica) Interrupted(id room.ID, peer string) bool {
	s := r.rooms[id]
	return s != nil && s.seated[peer].Interrupted
}

// endInterruptions disconnects the peers of this node that have not reconnected in time.
func (s *state) endInterruptions(now time.Time) {
	for peer, since := range s.interrupted {
		if p := s.seated[peer]; !p.Interrupted {
			delete(s.interrupted, peer)
		} else if now.Sub(since) >= ReconnectWait {
			s.seated[peer] = p.lost()
		}
	}
}

// Observe takes what has happened to a peer that is connected here. source is the Track.Source of
// an added track.
func (r *Replica) Observe(peer string, e room.Event, source string) {
	s := r.rooms[e.Room()]
	if s == nil || !s.seated[peer].Connected || s.seated[peer].Interrupted {
		return
	}
	p := s.seated[peer]
	p.Tracks = slices.Clone(p.Tracks)
	switch e := e.(type) {
	case room.PeerDisconnected, room.PeerDeleted:
		p.Connected, p.Tracks, p.Reason = false, nil, room.ReasonOf(e)
	case room.PeerCrashed:
		p.Connected, p.Tracks, p.Crash = false, nil, &Removal{Reason: e.Reason, Crashed: true}
	case room.PeerMetadataUpdated:
		p.Metadata = Raw(e.Metadata)
	case room.TrackAdded:
		if i := findTrack(p.Tracks, e.Track.ID); i >= 0 { // kept by Reconnected
			p.Tracks[i] = TrackOf(e.Track, source)
		} else {
			p.Tracks = append(p.Tracks, TrackOf(e.Track, source))
		}
	case room.TrackRemoved:
		p.Tracks = slices.DeleteFunc(p.Tracks, func(t Track) bool { return t.ID == e.Track.ID })
	case room.TrackMetadataUpdated:
		if i := findTrack(p.Tracks, e.Track.ID); i >= 0 {
			p.Tracks[i] = TrackOf(e.Track, p.Tracks[i].Source)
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
	return p, own.Connected && !own.Interrupted && !s.dismisses(&p) && p.Removed.Value == nil && own.Generation.Compare(p.Presence.Generation) >= 0
}

// disown reports the connections as ended that the records place on this node, but that it no
// longer knows: it forgot the peer while the owner was out of reach.
func (r *Replica) disown(s *state) {
	for id, p := range s.peers {
		if _, known := s.seated[id]; !known && p.connected() && p.Presence.Seat == r.self {
			s.seated[id] = p.Presence.lost()
		}
	}
}

func (r *Replica) repeatReports(s *state) {
	for _, peer := range slices.Sorted(maps.Keys(s.seated)) {
		r.report(s, peer)
	}
}

// report tells the home what the room's records don't say yet of a peer that is seated here.
func (r *Replica) report(s *state, peer string) {
	own, p := s.seated[peer], s.peers[peer]
	if p == nil || p.Removed.Value != nil || s.dismisses(&p.Peer) || own.Generation.Compare(p.Presence.Generation) < 0 {
		delete(s.seated, peer)
		return
	}
	if own.compare(p.Presence) < 0 { // we were taken for dead
		own.Doubts = p.Presence.Doubts + p.Presence.Doubts%2
		s.seated[peer] = own
	}
	r.wake(s, r.world.Now().Add(retryPeriod))
	report := Report{s.ID, peer, own}
	switch recorded := own.compare(p.Presence) == 0; {
	case recorded && !own.Connected:
		delete(s.seated, peer)
	case recorded && p.visible() && s.visible():
	case s.Home.Value == r.self:
		r.takeReport(report)
	default:
		if next, ok := r.NextHop(s.Home.Value); ok { // else it would wait in a queue, and its retries too
			if !p.visible() || !s.visible() { // a timer has removed it, and the owner may have dropped the tombstone
				r.world.Send(next, r.message(Update{Header: s.Header, Peers: []Peer{p.Peer}}))
			}
			r.world.Send(next, Message{Clock: r.clock, Report: &report})
		}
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
	if p.Presence.Connected && !report.Presence.Connected {
		p.DisconnectedAt = r.world.Now().UnixMilli()
	}
	p.Presence = report.Presence
	if p.Presence.Crash != nil {
		p.Removed = write(r, p.Presence.Crash)
	}
	if p.Presence.Connected && p.Expired.Value {
		p.Expired = write(r, false)
	}
	if p.Presence.Connected && h.Purged.Value && !s.auxiliary(&p) {
		h.Purged = write(r, false)
	}
	r.commit(h, p)
}
