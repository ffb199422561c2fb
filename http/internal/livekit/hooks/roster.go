package hooks

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// maxTrackMetadata bounds the room's metadata in the events of tracks, where LiveKit has none. These are most
// events, so one meeting of 100 could otherwise displace the whole event log.
const maxTrackMetadata = 64 << 10

// roster is what the webhooks have said about one room.
//
// Invariant: each participant_joined is followed by one participant_left, and the events of its
// tracks come in pairs between them. A participant that never becomes active has only connectionAborted.
type roster struct {
	id         room.ID
	attributes map[string]string
	hasOutput  bool
	members    map[string]*member // by endpoint id
	notices    []notice           // of the present event
}

type member struct {
	rooms.Participant
	component bool
	connected bool // its peer is
	present   bool // and has the profile of this connection
	joined    bool // and has been announced
	role      rooms.Role
}

// follow returns the webhooks of the room's next event.
func (r *roster) follow(e room.Event, in room.Room) (notices []notice) {
	if in.ID != "" {
		r.attributes, r.hasOutput = in.Attributes, rooms.HasOutput(in.Components)
	}
	switch e := e.(type) {
	case room.RoomCreated:
		r.tell(roomStarted)
	case room.RoomDeleted:
		r.finish(room.RoomEnded)
	case room.RoomCrashed:
		r.finish(room.EndReason(e.Reason))
	case room.PeerConnected:
		m := r.peer(e.Peer, e.Identity)
		m.connected = true
		if !m.HasSDK() { // else its profile follows
			r.enter(m)
		}
	case room.PeerMetadataUpdated:
		r.update(r.peer(e.Peer, e.Identity), e.Metadata)
	case room.PeerDisconnected:
		m := r.peer(e.Peer, e.Identity)
		m.connected = false
		r.leave(m, e.Reason)
	case room.PeerDeleted:
		r.remove(e.Peer, e.Reason)
	case room.PeerCrashed:
		r.remove(e.Peer, room.Crashed)
	case room.TrackAdded:
		r.publish(e, in.Components)
	case room.TrackRemoved:
		if m := r.members[cmp.Or(e.Endpoint.Peer, e.Endpoint.Component)]; m != nil {
			if r.unpublish(m, e.Track); m.component && len(m.Tracks) == 0 {
				r.remove(m.ID, room.Left)
			}
		}
	}
	notices, r.notices = r.notices, nil
	return notices
}

func (r *roster) peer(id string, identity room.Identity) *member {
	if r.members[id] == nil {
		r.members[id] = &member{}
	}
	m := r.members[id]
	if m.Decoded == nil || m.Identity != identity {
		m.Decoded = new(livekit.Decoded)
	}
	m.ID, m.Identity = id, identity
	return m
}

// update takes a new sid for a new join. A peer keeps its last profile while it is disconnected.
func (r *roster) update(m *member, metadata any) {
	next := m.Endpoint
	next.Metadata, next.Decoded = metadata, new(livekit.Decoded)
	was, had := m.Profile()
	is, has := next.Profile()
	switch {
	case had && !has: // participant_left needs the sid
	case is.SID == was.SID:
		if m.Endpoint = next; m.present {
			r.enter(m)
		}
	default:
		r.leave(m, room.Replaced)
		m.Endpoint = next
		r.enter(m)
	}
}

// enter announces a participant once it is active, and then the tracks that it has negotiated before.
func (r *roster) enter(m *member) {
	if !m.connected {
		return
	}
	m.present, m.role = true, m.Role()
	if profile, _ := m.Profile(); m.joined || profile.Connecting {
		return
	}
	early := m.Tracks
	m.joined, m.Tracks, m.role.Publishes = true, nil, false
	r.tellOf(m, participantJoined).IsPublisher = false
	for _, t := range early {
		r.addTrack(m, t)
	}
}

func (r *roster) leave(m *member, reason room.Disconnect) {
	if !m.present {
		return
	}
	for len(m.Tracks) > 0 {
		r.unpublish(m, m.Tracks[0])
	}
	event := participantLeft
	if !m.joined {
		if event = connectionAborted; reason == room.Crashed { // the room reports an ICE timeout as a crash
			reason = room.ConnectionLost
		}
	}
	m.present, m.joined, m.role = false, false, rooms.Role{}
	profile, _ := m.Profile()
	info := r.tellOf(m, event)
	info.State, info.DisconnectReason = lkpb.ParticipantInfo_DISCONNECTED, cmp.Or(profile.Ended, reasonOf(reason))
	info.Version++
}

func (r *roster) remove(id string, reason room.Disconnect) {
	if m := r.members[id]; m != nil {
		r.leave(m, reason)
		delete(r.members, id)
	}
}

func (r *roster) finish(reason room.Disconnect) {
	for _, id := range slices.Sorted(maps.Keys(r.members)) {
		r.remove(id, reason)
	}
	r.hasOutput = false
	r.tell(roomFinished)
}

// publish also begins a component's participation, for which rooms have no event.
func (r *roster) publish(e room.TrackAdded, components []room.Component) {
	m := r.members[e.Endpoint.Peer]
	if e.Endpoint.Component != "" {
		m = r.peer(e.Endpoint.Component, room.Identity{})
		m.component, m.connected = true, true
		if i := slices.IndexFunc(components, func(c room.Component) bool { return c.ID == m.ID }); i >= 0 {
			m.Type, m.Decoded = components[i].Type, new(livekit.Decoded)
		}
	}
	if m != nil && m.connected {
		r.enter(m)
		r.addTrack(m, e.Track)
	}
}

func (r *roster) addTrack(m *member, track room.Track) {
	m.Tracks = append(m.Tracks, track)
	r.tellOfTrack(m, trackPublished, track)
}

func (r *roster) unpublish(m *member, track room.Track) {
	if i := slices.IndexFunc(m.Tracks, func(t room.Track) bool { return t.ID == track.ID }); i >= 0 {
		m.Tracks = slices.Delete(m.Tracks, i, i+1)
		r.tellOfTrack(m, trackUnpublished, track)
	}
}

func (r *roster) tell(event string) *notice {
	info := livekit.Room(string(r.id), r.attributes)
	info.ActiveRecording = r.hasOutput
	for _, m := range r.members {
		m.role.AddTo(info)
	}
	r.notices = append(r.notices, notice{WebhookEvent: &lkpb.WebhookEvent{Event: event, Room: info}})
	return &r.notices[len(r.notices)-1]
}

func (r *roster) tellOf(m *member, event string) *lkpb.ParticipantInfo {
	n := r.tell(event)
	if n.Participant = m.Info(); !m.component {
		n.peer = m.ID
	}
	return n.Participant
}

// tellOfTrack only names the participant, as LiveKit does.
func (r *roster) tellOfTrack(m *member, event string, track room.Track) {
	if !m.joined {
		return
	}
	m.role = m.Role()
	n, by := r.tell(event), m.Endpoint.Participant()
	n.Participant, n.Track = &lkpb.ParticipantInfo{Sid: by.Sid, Identity: by.Identity}, m.Track(track)
	if len(n.Room.Metadata) > maxTrackMetadata {
		n.Room.Metadata = ""
	}
}
