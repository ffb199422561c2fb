package replica

import (
	"cmp"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/internal/roomattr"
	"github.com/fjord-media/fjord/room"
)

// What REST asks for. It goes to the home, which keeps maxPeers exact, but any node can do it when
// the home is away. Errors are those of package room.

// Create makes a room whose home is this node.
func (r *Replica) Create(cfg room.Config) error {
	attributes := roomattr.Decode(cfg.Attributes)
	cfg.Attributes, cfg.Dialect = "", ""
	h := Header{ID: cfg.RoomID, Life: write(r, cfg), Home: write(r, r.self)}
	if s := r.rooms[h.ID]; s != nil {
		if s.visible() {
			return room.ErrExists
		}
		h.Deleted.At = s.Life.At // if it was only purged
	}
	if cfg.Persistent {
		h.retain(forever)
	}
	r.apply(r.self, r.withAttributes(h, attributes))
	return nil
}

// Delete ends a room.
func (r *Replica) Delete(id room.ID, crashed bool) error {
	s, err := r.find(id)
	if err != nil {
		return err
	}
	h := s.Header
	h.Deleted = Register[bool]{h.Life.At, crashed}
	r.commit(h)
	return nil
}

// AddPeer adds a peer under a new id, unless the room has one with its identity.
func (r *Replica) AddPeer(id room.ID, peer string, cfg room.PeerConfig) (room.Peer, error) {
	s, err := r.find(id)
	if err != nil {
		return room.Peer{}, err
	}
	if !s.continues(cfg.Life) {
		return room.Peer{}, room.ErrNotFound
	}
	now := r.world.Now().UnixMicro()
	if cfg.Entry.Returning && s.meeting.State.Knows(peer, now) {
		cfg.Step = admit.Connect
	}
	if p, known, err := r.readmit(s, cfg); known {
		return p, err
	}
	decision := s.meeting.State.Enter(cfg.Arrival(peer), s.participants, now)
	if decision.Err != nil {
		r.commitMeeting(s, decision.Change)
		return room.Peer{}, decision.Err
	}
	verdict, away := s.places(cfg, r.world.Now()).Decide(cfg.Step, cfg.Invited, room.MaxInvitedAway)
	if decision.Deferred {
		verdict = admit.Defer
	}
	switch verdict {
	case admit.Refuse:
		return room.Peer{}, room.ErrPeerLimit
	case admit.Defer:
		return room.Peer{ID: peer, Type: room.PeerWebRTC, Status: room.Disconnected, Permissions: cfg.Permissions}, nil
	case admit.Replace:
		r.expire(s, away.Peer)
	case admit.Add:
	}
	p := r.newPeer(s.Life.At, peer, cfg)
	if former := s.peers[cfg.GuestID]; former != nil { // a guest that has lost its place gets its record back
		p = former.Peer
		p.Expired = write(r, false)
	}
	for _, mark := range decision.Marks {
		r.mark(&p, mark, true)
	}
	r.commitMeeting(s, decision.Change, p)
	s.peers[peer].hold(cfg, r.world.Now())
	return p.snapshot(), nil
}

// newPeer makes the record of a peer.
func (r *Replica) newPeer(life Stamp, peer string, cfg room.PeerConfig) Peer {
	p := Peer{ID: peer, Life: life, Added: r.Stamp(), Simulcast: cfg.EnableSimulcast, Invited: cfg.Invited, Signed: cfg.Issued != 0}
	if cfg.Identity != (room.Identity{}) {
		p.Identity = Register[room.Identity]{p.Added, cfg.Identity}
		p.Tokens.Add(cfg, room.Peer{}, r.world.Now())
	}
	p.Permissions.Value, p.Options = cfg.Permissions, optionsOf(cfg)
	r.setRegion(&p, cfg.Region)
	if cfg.Metadata != nil {
		p.Presence.Metadata = Raw(cfg.Metadata)
	}
	if cfg.Identity.Hidden {
		p.Muted.Value = []string{hiddenMark}
	}
	p.expand()
	return p
}

func (r *Replica) expire(s *state, p Peer) {
	p.Expired = write(r, true)
	var change admit.Meeting
	if !p.Marked(admit.MarkWaiting) {
		change = s.meeting.State.Remember(admit.VisitorID(p.ID, p.Identity.Value.Subject), r.world.Now().UnixMicro())
	}
	r.commitMeeting(s, change, p)
}

// RemovePeer removes a peer for good.
func (r *Replica) RemovePeer(id room.ID, peer, reason string) error {
	return r.changePeer(id, peer, func(p *Peer) error {
		p.Removed = write(r, &Removal{Reason: reason})
		return nil
	})
}

// SetPermissions changes those that are set.
func (r *Replica) SetPermissions(id room.ID, a room.SetPermissions) error {
	return r.changePeer(id, a.Peer, func(p *Peer) error {
		if err := a.Check(p.identity()); err != nil {
			return err
		}
		p.Grants.merge(grantsOf(Register[room.Permissions]{r.Stamp(), a.Permissions}), false)
		p.noteRequest(r.world.Now(), a.Permissions, p.Identity.Value, false)
		return nil
	})
}

// MuteTrack mutes a track and its replacements, on any media node. source replaces Track.Source,
// which media nodes of release 1528153 do not report.
func (r *Replica) MuteTrack(id room.ID, a room.MuteTrack, source string) error {
	return r.changePeer(id, a.Peer, func(p *Peer) error {
		i := findTrack(p.Presence.Tracks, a.Track)
		if i < 0 {
			return room.ErrTrackNotFound
		}
		muted := write(r, a.Muted)
		change := Settings{Values: map[string]Register[bool]{a.Track: muted}}
		if source = cmp.Or(p.Presence.Tracks[i].Source, source); source != "" {
			change.Values[source] = muted
		}
		if !a.Muted && p.Presence.Tracks[i].Type == "audio" && p.Marked(admit.MarkMuted) {
			change.Values[admit.MarkMuted] = muted
		}
		p.Mutes.merge(change, true)
		return nil
	})
}

func (r *Replica) changePeer(id room.ID, peer string, change func(*Peer) error) error {
	s, p, err := r.findPeer(id, peer)
	if err == nil {
		err = change(&p)
	}
	if err == nil {
		r.commit(s.Header, p)
	}
	return err
}
