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
	info := p.Endpoint.view().Participant()
	for _, t := range p.Tracks {
		info.Tracks = append(info.Tracks, t.Info)
	}
	info.Version, info.IsPublisher = r.nextVersion(), len(p.Tracks) > 0
	return info
}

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
	count(r.call.self.endpoint(), len(r.call.publications.Tracks) > 0)
	for _, p := range r.Others {
		if e := (lk.Endpoint{Type: p.Endpoint.Type, Identity: p.Endpoint.Identity}); e.Listed() {
			count(e, len(p.Tracks) > 0)
		} else {
			room.ActiveRecording = true
		}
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
