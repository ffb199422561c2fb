package livekit

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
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

func (r *roster) tellOf(p *participant) {
	info := r.describe(p)
	r.tellInfo(&info)
}

func (r *roster) tellInfo(info *encodedInfo) {
	if size := info.fieldSize(); r.call.joined && size > 0 {
		r.call.socket.tellEncoded(info.appendAs(lk.BeginResponse(lk.UpdateField, size), updateParticipants))
	}
}

// tellAll sends a response whose message has some participants in a field, followed by other encoded fields.
func (r *roster) tellAll(response, field protowire.Number, list []encodedInfo, rest []byte) {
	size := len(rest)
	for i := range list {
		size += list[i].fieldSize()
	}
	frame := lk.BeginResponse(response, size)
	for i := range list {
		frame = list[i].appendAs(frame, field)
	}
	r.call.socket.tellEncoded(append(frame, rest...))
}

func (r *roster) describe(p *participant) encodedInfo {
	role, info := p.role, encodedInfo{shared: p.encoded, tracks: p.Tracks}
	for _, t := range p.Tracks {
		r.encoded(t)
	}
	if len(p.Tracks) > 0 && p.active { // as in lk.SetTracks
		role.Publishes = true
		info.set(infoPublisher, 1)
	}
	r.setRole(p, role)
	info.set(infoVersion, r.nextVersion())
	return info
}

// describeAll lists the others in the order in which they joined.
func (r *roster) describeAll() []encodedInfo {
	others := slices.AppendSeq(make([]*participant, 0, len(r.Others)), maps.Values(r.Others))
	slices.SortFunc(others, func(a, b *participant) int { return cmp.Compare(a.joinedAt, b.joinedAt) })
	list := make([]encodedInfo, 0, len(others))
	for _, p := range others {
		if p.listed {
			list = append(list, r.describe(p))
		}
	}
	return list
}

// resume repeats the departures too. SDKs go by the identity, so one that has returned must not be
// removed: its new sid replaces the old one.
func (r *roster) resume() {
	others, list := r.describeAll(), []*lkpb.ParticipantInfo{r.call.self.describe()}
	present := map[string]bool{list[0].Identity: true}
	for _, p := range r.Others {
		if p.listed {
			present[p.name] = true
		}
	}
	for _, d := range r.lastDepartures() {
		if !present[d.Identity] {
			list = append(list, &lkpb.ParticipantInfo{
				Sid: d.SID, Identity: d.Identity, State: lkpb.ParticipantInfo_DISCONNECTED, DisconnectReason: d.Reason, Version: r.nextVersion(),
			})
		}
	}
	r.tellAll(lk.UpdateField, updateParticipants, others, encodePart(&lkpb.ParticipantUpdate{Participants: list}, r.call.socket.log))
	r.room = nil
	r.tellRoom()
}
