package rooms

import (
	"slices"

	"github.com/fjord-media/fjord/internal/livekit"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
	"github.com/fjord-media/fjord/room"
)

// Participant is a connected peer or an input component.
type Participant struct {
	livekit.Endpoint
	Tracks []room.Track
	Peer   *room.Peer // nil for a component
}

// Participants lists those of a room, also hidden ones.
func Participants(r room.Room) (all []Participant) {
	for i := range r.Peers {
		if p := OfPeer(&r.Peers[i]); p.Peer.Status == room.Connected && !p.Joining() {
			all = append(all, p)
		}
	}
	for _, c := range r.Components {
		if e := (livekit.Endpoint{ID: c.ID, Type: c.Type}); e.Listed() {
			all = append(all, Participant{Endpoint: e, Tracks: c.Tracks})
		}
	}
	return all
}

// OfPeer is the participant that a peer is while it is connected.
func OfPeer(p *room.Peer) Participant {
	return Participant{Endpoint: livekit.Endpoint{ID: p.ID, Type: p.Type, Identity: p.Identity, Metadata: p.Metadata}, Tracks: p.Tracks, Peer: p}
}

// Joining reports whether it is a LiveKit client whose profile has not arrived yet.
func (p Participant) Joining() bool {
	return p.Metadata == nil && p.Identity.Attributes.Map()[livekit.KindAttribute] != nil
}

// Info describes the participant with its tracks.
func (p Participant) Info() *lkpb.ParticipantInfo {
	info := p.Participant()
	if p.Peer != nil {
		info.Permission = livekit.Permission(p.Peer.Permissions.Effective(), livekit.Further(info.Permission), p.Identity.Hidden)
	}
	for _, t := range p.Tracks {
		info.Tracks = append(info.Tracks, p.Track(t))
	}
	info.IsPublisher = len(p.Tracks) > 0
	return info
}

// Track describes one of its tracks.
func (p Participant) Track(t room.Track) *lkpb.TrackInfo {
	return livekit.Track{Endpoint: p.ID, ID: t.ID, Kind: t.Type, Metadata: t.Metadata, Muted: t.MutedBy != ""}.Info()
}

// Describe is livekit.Room with the counts, where NumParticipants omits dependent ones.
func Describe(r room.Room) *lkpb.Room {
	info := livekit.Room(string(r.ID), r.Attributes)
	info.ActiveRecording = slices.ContainsFunc(r.Components, func(c room.Component) bool { return c.Type == "recording" })
	for _, p := range Participants(r) {
		if !p.Dependent() {
			info.NumParticipants++
		}
		if len(p.Tracks) > 0 {
			info.NumPublishers++
		}
	}
	return info
}
