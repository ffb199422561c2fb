package notification

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/eventlog"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/room"
)

// Unfinished follows a log, and has the rooms whose end it lacks, by id.
type Unfinished map[string]*UnfinishedRoom

// UnfinishedRoom is a room whose end a log lacks.
type UnfinishedRoom struct {
	Last      eventlog.Record // its last creation or join, without the message
	connected map[string]join // by peer
}

type join struct {
	eventlog.Record
	message *pb.ServerMessage_PeerConnected
}

// Add takes the next record.
func (u Unfinished) Add(r eventlog.Record) {
	m, _, _ := parse(r)
	joined := m.GetPeerConnected()
	switch {
	case m.GetRoomDeleted() != nil, m.GetRoomCrashed() != nil:
		delete(u, r.Room)
	case m.GetRoomCreated() != nil, joined != nil: // a room can be older than the log's retention
		if u[r.Room] == nil {
			u[r.Room] = &UnfinishedRoom{connected: map[string]join{}}
		}
		r.Message = nil
		u[r.Room].Last = r
		if joined != nil {
			u[r.Room].connected[joined.GetPeerId()] = join{r, joined}
		}
	case u[r.Room] != nil:
		delete(u[r.Room].connected, cmp.Or(m.GetPeerDisconnected().GetPeerId(), m.GetPeerDeleted().GetPeerId(), m.GetPeerCrashed().GetPeerId()))
	}
}

// Empty reports whether no peer is connected.
func (u *UnfinishedRoom) Empty() bool { return len(u.connected) == 0 }

// Connected reports whether the log lacks the end of a peer's connection.
func (u *UnfinishedRoom) Connected(peer string) bool { return u.connected[peer].message != nil }

// KeepJoins leaves out the connected peers for whose peer_connected keep reports false.
func (u *UnfinishedRoom) KeepJoins(keep func(r eventlog.Record, peer string) bool) {
	maps.DeleteFunc(u.connected, func(peer string, j join) bool { return !keep(j.Record, peer) })
}

// Disconnects returns a peer_disconnected for each peer that has not left.
// Their ids are the same on every node.
func (u *UnfinishedRoom) Disconnects(crash time.Time) (records []eventlog.Record) {
	for _, peer := range slices.Sorted(maps.Keys(u.connected)) {
		j := u.connected[peer]
		m := j.message
		records = append(records, u.closing("end of "+j.ID, max(j.At, crash.UnixMilli()), room.PeerDisconnected{
			ID: room.ID(u.Last.Room), Peer: peer, Reason: room.NodeLost, Identity: room.Identity{
				Subject: m.GetIdentity(), Attributes: room.Attributes(m.GetAttributes()),
				Agent: m.GetPeerType() == pb.ServerMessage_PEER_TYPE_AGENT, Hidden: m.GetHidden(),
			},
		}))
	}
	return records
}

// Crash returns the room's room_crashed, likewise.
func (u *UnfinishedRoom) Crash(crash time.Time) eventlog.Record {
	return u.closing("room of "+u.Last.ID, max(u.Last.At, crash.UnixMilli()), room.RoomCrashed{ID: room.ID(u.Last.Room), Reason: room.NodeLost})
}

func (u *UnfinishedRoom) closing(key string, at int64, e room.Event) eventlog.Record {
	r, _ := RecordOf(e) // its texts come from a valid message
	r.ID, r.At, r.URL = derivedID(key), at, u.Last.URL
	return r
}
