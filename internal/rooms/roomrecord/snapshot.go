package roomrecord

import (
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

// TrackOf is a track as records keep it.
func TrackOf(t room.Track, source string) Track {
	return Track{ID: t.ID, Type: t.Type, Codec: t.Codec, MutedBy: t.MutedBy, Source: source, Metadata: MetadataOf(t.Metadata)}
}

func (t Track) snapshot() room.Track {
	return room.Track{ID: t.ID, Type: t.Type, Codec: t.Codec, MutedBy: t.MutedBy, Metadata: t.Metadata.shown()}
}

func snapshots(tracks []Track) (list []room.Track) {
	for _, t := range tracks {
		list = append(list, t.snapshot())
	}
	return list
}

// Snapshot is the peer as rooms show it.
func (p *Peer) Snapshot() room.Peer {
	s := room.Peer{ID: p.ID, Type: room.PeerType(p.Identity.Value), Status: room.Disconnected, Metadata: p.Presence.Metadata.shown(), Permissions: p.Permissions.Value, Identity: p.identity()}
	s.Subscriptions = p.subscriptions()
	s.Waiting, s.Host, s.Muted = p.is(roleWaiting), p.is(roleHost), mutes.Affected(p.Muted())
	s.Exempt = p.Exempt.Value && !s.Host
	if p.Presence.Connected {
		s.Status, s.Tracks = room.Connected, snapshots(p.Presence.Tracks)
	}
	if p.Presence.Connected && p.Presence.Seat != Local {
		s.Node, s.Signaling = p.Presence.Seat.Name(), p.Presence.Signaling
	}
	return s
}

// Snapshot shares what its readers decode with all others until the peer changes.
func (p *PeerState) Snapshot() room.Peer {
	s := p.Peer.Snapshot()
	s.ShareDecoded(p.decoded)
	return s
}

// Snapshot is the room as it is shown.
func (s *Record) Snapshot() room.Room { return s.snapshotOf(s.index.present) }

// AttendingSnapshot is Snapshot with only the peers of room.WithAttendingPeers.
func (s *Record) AttendingSnapshot(also []string) room.Room {
	return s.snapshotWith(slices.Concat(s.index.connected, s.index.waiting), also...)
}

// NamedSnapshot is Snapshot with only the peers that have an id or identity.
func (s *Record) NamedSnapshot(name string) room.Room { return s.snapshotWith(nil, name) }

// snapshotWith adds those that have the ids or identities to some peers.
func (s *Record) snapshotWith(peers []*PeerState, also ...string) room.Room {
	for _, name := range also {
		if name == "" { // which is the identity of all peers without one
			continue
		}

		for _, p := range slices.Concat([]*PeerState{s.peers[name]}, s.ofSubject(name)) {
			if p != nil && p.Visible() {
				peers = append(peers, p)
			}
		}
	}
	slices.SortFunc(peers, byAge)
	return s.snapshotOf(slices.Compact(peers))
}

func (s *Record) snapshotOf(peers []*PeerState) room.Room {
	r := s.WithoutPeers()
	r.Peers = slices.Grow(r.Peers, len(peers))
	for _, p := range peers {
		r.Peers = append(r.Peers, p.Snapshot())
	}
	return r
}

// WithoutPeers is the rest of Snapshot.
func (s *Record) WithoutPeers() room.Room {
	r := room.Room{ID: s.ID, Config: s.Config(), Meeting: s.meeting.State, Vacancy: attendance{s}.vacancy(), Attributes: s.attributes.values}
	for _, c := range s.Running().List {
		r.Components = append(r.Components, room.Component{ID: c.ID, Type: c.Config.Type, Properties: c.Properties, Tracks: snapshots(c.Tracks)})
	}
	return r
}

// TrackSnapshots are the tracks as rooms show them.
func (p Presence) TrackSnapshots() []room.Track { return snapshots(p.Tracks) }
