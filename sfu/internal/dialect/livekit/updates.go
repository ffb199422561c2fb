package livekit

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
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

func (r *roster) tellOf(p *participant) { r.tellParts(r.describe(p, updateParticipants)) }

// tellParts takes the fields of a ParticipantUpdate.
func (r *roster) tellParts(update parts) {
	if r.call.joined && len(update) > 0 {
		r.call.socket.tellEncoded(lk.EncodeParts(update.asField(lk.UpdateField)))
	}
}

// describe returns a participant as a field of a message. own are further fields of its ParticipantInfo.
func (r *roster) describe(p *participant, field protowire.Number, own ...byte) parts {
	d := r.shared(p)
	if p.Role = d.role; d.encoded == nil {
		return nil
	}
	info := append(make(parts, 0, len(p.Tracks)+2), d.encoded)
	for _, t := range p.Tracks {
		info = append(info, r.encoded(t))
	}
	if len(p.Tracks) > 0 && d.active { // as in lk.SetTracks
		p.Role.Publishes, own = true, appendNumber(own, infoPublisher, 1)
	}
	return append(info, appendNumber(own, infoVersion, uint64(r.nextVersion()))).asField(field)
}

// role is what describeRoom needs of a participant's last description. It runs too often to decode profiles.
type role struct{ Publishes, Records bool }

func roleOf(info *lkpb.ParticipantInfo) role {
	return role{Publishes: info.IsPublisher, Records: lk.Records(info)}
}

func (p *participant) records() bool { return p.Role.Records || !p.Endpoint.view().Listed() }

// describeAll lists the others in the order in which they joined.
func (r *roster) describeAll(field protowire.Number) (list parts) {
	byJoin := func(a, b *participant) int { return cmp.Compare(r.shared(a).joinedAt, r.shared(b).joinedAt) }
	for _, p := range slices.SortedFunc(maps.Values(r.Others), byJoin) {
		if p.Endpoint.view().Listed() {
			list = append(list, r.describe(p, field)...)
		}
	}
	return list
}

// resume repeats the departures too. SDKs go by the identity, so one that has returned must not be
// removed: its new sid replaces the old one.
func (r *roster) resume() {
	others, list := r.describeAll(updateParticipants), []*lkpb.ParticipantInfo{r.call.self.describe()}
	present := map[string]bool{list[0].Identity: true}
	for _, p := range r.Others {
		if p.Endpoint.view().Listed() {
			present[p.Endpoint.view().Name()] = true
		}
	}
	for _, d := range r.Departed {
		if !present[d.Identity] {
			list = append(list, &lkpb.ParticipantInfo{
				Sid: d.SID, Identity: d.Identity, State: lkpb.ParticipantInfo_DISCONNECTED, DisconnectReason: d.Reason, Version: r.nextVersion(),
			})
		}
	}
	r.tellParts(append(others, encodePart(&lkpb.ParticipantUpdate{Participants: list}, r.call.socket.log)))
	r.room = nil
	r.tellRoom()
}

func (r *roster) describeRoom() *lkpb.Room {
	room := lk.Room(r.call.socket.peer.Options().Room, r.attributes)
	count := func(dependent, publishes bool) {
		if !dependent {
			room.NumParticipants++
		}
		if publishes {
			room.NumPublishers++
		}
	}
	own := roleOf(r.call.self.endpoint().Describe(r.call.self.Profile))
	count(r.call.self.endpoint().Dependent(), own.Publishes)
	room.ActiveRecording = own.Records || r.Recording.Active
	for _, p := range r.Others {
		if p.Endpoint.view().Listed() {
			count(r.shared(p).dependent, p.Role.Publishes)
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
