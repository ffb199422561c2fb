package hooks

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/livekit"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
	"github.com/fjord-media/fjord/room"
)

// roster is what the webhooks have said about one room.
//
// Invariant: each participant_joined is followed by one participant_left, and the events of its
// tracks come in pairs between them.
type roster struct {
	id         room.ID
	attributes map[string]string
	members    map[string]*member // by endpoint id
	notices    []notice           // of the present event
}

type member struct {
	rooms.Participant
	component         bool
	connected, joined bool
}

// follow returns the webhooks of the room's next event.
func (r *roster) follow(e room.Event, in room.Room) (notices []notice) {
	if in.ID != "" {
		r.attributes = in.Attributes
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
		if m.connected = true; e.Identity.Attributes.Map()[livekit.KindAttribute] == nil { // else its profile follows
			r.join(m)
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
	m.ID, m.Identity = id, identity
	return m
}

// update takes a new sid for a new join. A peer keeps its last profile while it is disconnected.
func (r *roster) update(m *member, metadata any) {
	next := m.Endpoint
	next.Metadata = metadata
	was, had := m.Profile()
	is, has := next.Profile()
	switch {
	case had && !has: // participant_left needs the sid
	case is.SID == was.SID:
		m.Endpoint = next
	default:
		r.leave(m, room.Replaced)
		m.Endpoint = next
		r.join(m)
	}
}

func (r *roster) join(m *member) {
	if m.connected && !m.joined {
		m.joined = true
		r.tellOf(m, participantJoined)
	}
}

func (r *roster) leave(m *member, reason room.Disconnect) {
	if !m.joined {
		return
	}
	for len(m.Tracks) > 0 {
		r.unpublish(m, m.Tracks[0])
	}
	m.joined = false
	info := r.tellOf(m, participantLeft)
	info.State, info.DisconnectReason = lkpb.ParticipantInfo_DISCONNECTED, reasonOf(reason)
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
	r.tell(roomFinished)
}

// publish also begins a component's participation, for which rooms have no event.
func (r *roster) publish(e room.TrackAdded, components []room.Component) {
	m := r.members[e.Endpoint.Peer]
	if e.Endpoint.Component != "" {
		m = r.peer(e.Endpoint.Component, room.Identity{})
		m.component, m.connected = true, true
		if i := slices.IndexFunc(components, func(c room.Component) bool { return c.ID == m.ID }); i >= 0 {
			m.Type = components[i].Type
		}
	}
	if m != nil && m.connected {
		r.join(m)
		m.Tracks = append(m.Tracks, e.Track)
		r.tellOfTrack(m, trackPublished, e.Track)
	}
}

func (r *roster) unpublish(m *member, track room.Track) {
	if i := slices.IndexFunc(m.Tracks, func(t room.Track) bool { return t.ID == track.ID }); i >= 0 {
		m.Tracks = slices.Delete(m.Tracks, i, i+1)
		r.tellOfTrack(m, trackUnpublished, track)
	}
}

func (r *roster) tell(event string) *notice {
	info := livekit.Room(string(r.id), r.attributes)
	for _, m := range r.members {
		if m.joined && !m.Dependent() {
			info.NumParticipants++
		}
		if len(m.Tracks) > 0 {
			info.NumPublishers++
		}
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
	n, by := r.tell(event), m.Endpoint.Participant()
	n.Participant, n.Track = &lkpb.ParticipantInfo{Sid: by.Sid, Identity: by.Identity}, m.Track(track)
}
