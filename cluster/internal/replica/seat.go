package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// Connected says that a peer has joined the media of this node. generation is the Stamp of when
// its websocket came: of two connections the later one counts. A peer that still counts as connected
// keeps its tracks. They are returned: the caller removes those that it does not publish again.
// One that only plays keeps none, because the end of a meeting would spare it as an encoder.
func (r *Replica) Connected(id room.ID, peer string, generation Stamp, signaling room.Signaling, hosted, plays bool) (kept []Track) {
	r.clock.Witness(generation.Time)
	s := r.rooms[id]
	if s == nil || s.Entry(peer) == nil {
		return nil
	}
	before := s.Entry(peer).Presence
	if own, ok := s.seated[peer]; ok && own.Compare(before) > 0 {
		before = own
	}
	delete(s.interrupted, peer)
	before.Metadata = s.Entry(peer).Presence.Metadata
	if plays {
		before.Tracks = nil
	}

	next := before.Next(generation, r.self, signaling, r.world.Now())
	next.Hosted = hosted
	s.seated[peer] = next
	r.report(s, peer)
	return before.Tracks
}

// changePresence applies change to the Presence of a peer that is connected here. If change returns true,
// the result gets a new version and is reported to the room's owner.
func (r *Replica) changePresence(id room.ID, peer string, change func(*Presence) bool) {
	s := r.rooms[id]
	if s == nil || !s.seated[peer].Connected {
		return
	}
	p := s.seated[peer]
	if change(&p) {
		p.Version++
		s.seated[peer] = p
		r.report(s, peer)
	}
}

// replace sets a field, and reports whether it had another value.
func replace[T comparable](field *T, value T) bool {
	changed := *field != value
	*field = value
	return changed
}

// WillResume says that the client of a peer that is connected here has announced resume.
func (r *Replica) WillResume(id room.ID, peer string) {
	r.changePresence(id, peer, func(p *Presence) bool { return replace(&p.Resumes, true) })
}

// SetSignaling updates the record of a peer that is connected here. A client that replaces another
// on the same media node continues its Presence, but may signal differently.
func (r *Replica) SetSignaling(id room.ID, peer string, signaling room.Signaling) {
	r.changePresence(id, peer, func(p *Presence) bool { return replace(&p.Signaling, signaling) })
}

// SetOrigin sets the Presence.Origin of a peer that is connected here.
func (r *Replica) SetOrigin(id room.ID, peer, region string) {
	r.changePresence(id, peer, func(p *Presence) bool { return replace(&p.Origin, region) })
}

// SetTarget says that a connection of this node is moving to another, or with "" that it is not.
// The other nodes share the room with the target from then on.
func (r *Replica) SetTarget(id room.ID, peer string, target Node) {
	r.changePresence(id, peer, func(p *Presence) bool {
		p.Target = target
		return true
	})
}

// ReconnectWait is how long a peer counts as connected after a node has closed or lost its websocket.
const ReconnectWait = room.ResumeWait

// Interrupt says that this node is closing a peer's connection, and expects the client to reconnect
// within ReconnectWait of since. The peer is reported as disconnected only if it does not.
func (r *Replica) Interrupt(id room.ID, peer string, since time.Time) {
	r.changePresence(id, peer, func(p *Presence) bool {
		if !replace(&p.Interrupted, true) {
			return false
		}
		s := r.rooms[id]
		if s.interrupted == nil {
			s.interrupted = map[string]time.Time{}
		}
		s.interrupted[peer] = since
		return true
	})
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
			s.seated[peer] = p.Lost()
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
	s.seated[peer] = s.seated[peer].After(e, source)
	r.report(s, peer)
}

// Seated is the record of a peer, and whether it is to keep the connection that it has here. A peer
// that only a timer has removed does: the home could not know of it.
// The record is not a copy, so it is valid only until the next change.
func (r *Replica) Seated(id room.ID, peer string) (p *roomrecord.PeerState, stays bool) {
	s := r.rooms[id]
	if s == nil || s.Entry(peer) == nil {
		return &roomrecord.PeerState{}, false
	}
	own, p := s.seated[peer], s.Entry(peer)
	return p, own.Connected && !own.Interrupted && !s.Dismisses(&p.Peer) && p.Removed.Value == nil && own.Generation.Compare(p.Presence.Generation) >= 0
}

// LeaveReason is why the records say that a peer is not connected. It is empty if they do not have the peer.
func (r *Replica) LeaveReason(id room.ID, peer string) room.Disconnect {
	s := r.rooms[id]
	if s == nil || s.Entry(peer) == nil {
		return ""
	}
	switch p := s.Entry(peer); {
	case p.Removed.Value == nil:
		return p.Presence.Reason
	case p.Removed.Value.Crashed:
		return room.Crashed
	case p.Removed.Value.Superseded:
		return room.Replaced
	}
	return room.Removed
}

// disown reports the connections as ended that the records place on this node, but that it no
// longer knows: it forgot the peer while the owner was out of reach.
func (r *Replica) disown(s *state) {
	for _, p := range s.ConnectedPeers() {
		if _, known := s.seated[p.ID]; !known && p.Presence.Seat == r.self {
			s.seated[p.ID] = p.Presence.Lost()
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
	own, p := s.seated[peer], s.Entry(peer)
	if p == nil || p.Removed.Value != nil || s.Dismisses(&p.Peer) || own.Generation.Compare(p.Presence.Generation) < 0 {
		delete(s.seated, peer)
		return
	}
	if own.Compare(p.Presence) < 0 { // we were taken for dead
		own.Doubts = p.Presence.Doubts + p.Presence.Doubts%2
		s.seated[peer] = own
	}
	r.wake(s, r.world.Now().Add(retryPeriod))
	report := Report{s.ID, peer, own}
	switch recorded := own.Compare(p.Presence) == 0; {
	case recorded && !own.Connected:
		delete(s.seated, peer)
	case recorded && p.Visible() && s.Visible():
	case s.Home.Value == r.self:
		r.takeReport(report)
	default:
		if next, ok := r.Streams.NextHop(s.Home.Value); ok { // else it would wait in a queue, and its retries too
			if !p.Visible() || !s.Visible() { // a timer has removed it, and the owner may have dropped the tombstone
				r.world.Send(next, r.message(Update{Header: s.Header, Peers: []Peer{p.Peer}}))
			}
			r.world.Send(next, Message{Clock: r.clock.Time, Report: &report})
		}
	}
}

// takeReport writes down what a seat says. One that is lost or misdirected comes again.
func (r *Replica) takeReport(report Report) {
	if s := r.rooms[report.Room]; s != nil && s.Home.Value == r.self {
		r.change(s, func(e *roomrecord.Edit) { e.TakeReport(report.Peer, report.Presence) })
	}
}

func (r *Replica) receiveReport(m Message) {
	s := r.rooms[m.Report.Room]
	if s == nil {
		return
	}
	if _, heard := r.world.Heard()[s.Home.Value]; heard && !m.Forwarded {
		r.world.Send(s.Home.Value, Message{Clock: r.clock.Time, Report: m.Report, Forwarded: true})
	}
	r.takeReport(*m.Report)
}
