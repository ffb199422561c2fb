package livekit

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/livekit"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
)

func update(participants ...*lkpb.ParticipantInfo) *lkpb.SignalResponse {
	return &lkpb.SignalResponse{Message: &lkpb.SignalResponse_Update{Update: &lkpb.ParticipantUpdate{Participants: participants}}}
}

func (r *roster) tell(participants ...*lkpb.ParticipantInfo) {
	if r.call.joined {
		r.call.tell(update(participants...))
	}
}

func (r *roster) nextVersion() uint32 {
	r.Version++
	return r.Version
}

func (r *roster) describe(p *participant) *lkpb.ParticipantInfo {
	return r.complete(p, p.Endpoint.view().Participant())
}

// complete adds what a participant's endpoint does not have.
func (r *roster) complete(p *participant, info *lkpb.ParticipantInfo) *lkpb.ParticipantInfo {
	var tracks []*lkpb.TrackInfo
	for _, t := range p.Tracks {
		tracks = append(tracks, t.Info)
	}
	lk.SetTracks(info, tracks)
	info.Version, p.Role = r.nextVersion(), roleOf(info)
	return info
}

// role is what describeRoom needs of a participant's last description. It runs too often to decode profiles.
type role struct{ Publishes, Records bool }

func roleOf(info *lkpb.ParticipantInfo) role {
	return role{Publishes: info.IsPublisher, Records: lk.Records(info)}
}

func (p *participant) records() bool { return p.Role.Records || !p.Endpoint.view().Listed() }

// describeAll lists the others in the order in which they joined.
func (r *roster) describeAll() (list []*lkpb.ParticipantInfo) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.Others {
		if p.Endpoint.view().Listed() {
			info := r.describe(p)
			p.SID, list = info.Sid, append(list, info)
		}
	}
	slices.SortFunc(list, func(a, b *lkpb.ParticipantInfo) int { return cmp.Compare(a.JoinedAtMs, b.JoinedAtMs) })
	return list
}

// resume repeats the departures too. SDKs go by the identity, so one that has returned must not be
// removed: its new sid replaces the old one.
func (r *roster) resume() {
	list, present := append(r.describeAll(), r.call.self.describe()), map[string]bool{}
	for _, info := range list {
		present[info.Identity] = true
	}
	for _, d := range r.Departed {
		if !present[d.Identity] {
			list = append(list, &lkpb.ParticipantInfo{
				Sid: d.SID, Identity: d.Identity, State: lkpb.ParticipantInfo_DISCONNECTED, DisconnectReason: d.Reason, Version: r.nextVersion(),
			})
		}
	}
	r.tell(list...)
	r.room = nil
	r.tellRoom()
}

func (r *roster) describeRoom() *lkpb.Room {
	room := lk.Room(r.call.socket.peer.Options().Room, r.attributes)
	count := func(e lk.Endpoint, publishes bool) {
		if !e.Dependent() {
			room.NumParticipants++
		}
		if publishes {
			room.NumPublishers++
		}
	}
	own := roleOf(r.call.self.endpoint().Describe(r.call.self.Profile))
	count(r.call.self.endpoint(), own.Publishes)
	room.ActiveRecording = own.Records || r.Recording.Active
	for _, p := range r.Others {
		if e := p.Endpoint.view(); e.Listed() {
			count(e, p.Role.Publishes)
		}
		room.ActiveRecording = room.ActiveRecording || p.records()
	}
	return room
}

// tellRoom sends the room if it has changed.
func (r *roster) tellRoom() {
	if room := r.describeRoom(); r.call.joined && !proto.Equal(room, r.room) {
		r.room = room
		r.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_RoomUpdate{RoomUpdate: &lkpb.RoomUpdate{Room: room}}})
	}
}
