package livekit

import (
	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// role is what the room's description needs of a participant's last description.
type role struct{ Publishes, Records bool }

func roleOf(info *lkpb.ParticipantInfo) role {
	return role{Publishes: info.IsPublisher, Records: lk.Records(info)}
}

func (p *participant) records() bool { return p.Role.Records || !p.listed }

// counts are sums over roster.Others. Each client reads them periodically, so a loop would cost the
// square of the room's size.
type counts struct{ participants, publishers, recorders int }

// add takes 1 after a participant has been added or changed, and -1 before it is removed or changed.
func (c *counts) add(p *participant, sign int) {
	if p.listed && !p.dependent {
		c.participants += sign
	}
	if p.listed && p.Role.Publishes {
		c.publishers += sign
	}
	if p.records() {
		c.recorders += sign
	}
}

func (r *roster) setRole(p *participant, to role) {
	if p.Role != to {
		r.counts.add(p, -1)
		p.Role = to
		r.counts.add(p, 1)
	}
}

func (r *roster) describeRoom() *lkpb.Room {
	self, all := r.call.self.endpoint(), r.counts
	own := &participant{description: &description{listed: true, dependent: self.Dependent()}, Role: roleOf(self.Describe(r.call.self.Profile))}
	if self.Identity.Hidden { // no count has it, not even its own
		own.dependent, own.Role.Publishes = true, false
	}
	all.add(own, 1)

	room := lk.Room(r.call.socket.peer.Options().Room, r.attributes)
	room.NumParticipants, room.NumPublishers = uint32(all.participants), uint32(all.publishers)
	room.ActiveRecording = all.recorders > 0 || r.Recording.Active
	return room
}

// countsBytes is what updates of the counts may send in one qualityPeriod. Each repeats the room's metadata,
// which at their limit would take 840 kbit/s from the client's media.
const countsBytes = 80 << 10

// tellCounts is tellRoom for each qualityPeriod. With large metadata, it skips some.
func (r *roster) tellCounts() {
	r.countsPeriods++
	if r.countsPeriods*countsBytes >= len(r.room.GetMetadata()) {
		r.countsPeriods = 0
		r.tellRoom()
	}
}

// tellRoom sends the room if it has changed.
func (r *roster) tellRoom() {
	if room := r.describeRoom(); r.call.joined && !proto.Equal(room, r.room) {
		r.room = room
		r.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_RoomUpdate{RoomUpdate: &lkpb.RoomUpdate{Room: room}}})
	}
}
