package notification

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	pb "github.com/fjord-media/fjord/proto"
)

// Unfinished follows a log, and has the rooms whose end it lacks, by id.
type Unfinished map[string]*UnfinishedRoom

// UnfinishedRoom is a room whose end a log lacks. The records that close it have the same ids on every node.
type UnfinishedRoom struct {
	Last      eventlog.Record // its last creation or join, without the message
	connected map[string]join // by peer
	tracks    []openTrack
}

type join struct {
	eventlog.Record
	message *pb.ServerMessage_PeerConnected
}

type openTrack struct {
	addedID string // of its track_added
	addedAt int64
	removal *pb.ServerMessage_TrackRemoved
}

// Add takes the next record.
func (u Unfinished) Add(r eventlog.Record) {
	m, _, _ := parse(r)
	joined := m.GetPeerConnected()
	switch {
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
		u[r.Room].followTracks(r, m)
		u.end(r, m)
	}
}

// End takes a record in any order, and applies it if it ends something that began before it.
func (u Unfinished) End(r eventlog.Record) {
	if u[r.Room] != nil {
		m, _, _ := parse(r)
		u.end(r, m)
	}
}

func (u Unfinished) end(r eventlog.Record, m *pb.ServerMessage) {
	open := u[r.Room]
	if (m.GetRoomDeleted() != nil || m.GetRoomCrashed() != nil) && r.Compare(open.Last.Stamp) >= 0 {
		delete(u, r.Room)
	}
	peer := cmp.Or(m.GetPeerDisconnected().GetPeerId(), m.GetPeerDeleted().GetPeerId(), m.GetPeerCrashed().GetPeerId())
	if peer != "" && r.Compare(open.connected[peer].Stamp) >= 0 {
		delete(open.connected, peer)
		open.tracks = slices.DeleteFunc(open.tracks, func(t openTrack) bool { return t.removal.GetPeerId() == peer })
	}
}

func (u *UnfinishedRoom) followTracks(r eventlog.Record, m *pb.ServerMessage) {
	added, updated := m.GetTrackAdded(), m.GetTrackMetadataUpdated()
	track := cmp.Or(added.GetTrack(), updated.GetTrack(), m.GetTrackRemoved().GetTrack())
	if track == nil {
		return
	}
	i := slices.IndexFunc(u.tracks, func(t openTrack) bool { return t.removal.GetTrack().GetId() == track.GetId() })
	if i >= 0 && updated != nil {
		u.tracks[i].removal.Track = track
	} else if i >= 0 {
		u.tracks = slices.Delete(u.tracks, i, i+1)
	}
	if added != nil {
		removal := &pb.ServerMessage_TrackRemoved{RoomId: r.Room, PeerId: added.PeerId, ComponentId: added.ComponentId, Track: track}
		u.tracks = append(u.tracks, openTrack{r.ID, r.At, removal})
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

// Take moves a peer's open connection, if it has one, to a copy of the room.
func (u *UnfinishedRoom) Take(peer string) *UnfinishedRoom {
	part := *u
	part.connected = map[string]join{}
	if u.Connected(peer) {
		part.connected[peer] = u.connected[peer]
		delete(u.connected, peer)
	}
	return &part
}

// Latest returns the newest peer_connected that is open, or else Last.
func (u *UnfinishedRoom) Latest() eventlog.Record {
	if u.Empty() {
		return u.Last
	}
	return slices.MaxFunc(slices.Collect(maps.Values(u.connected)), func(a, b join) int { return a.Compare(b.Stamp) }).Record
}

// Disconnects returns a peer_disconnected for each peer that has not left, and then a track_removed for
// each of its tracks.
func (u *UnfinishedRoom) Disconnects(end time.Time) (records []eventlog.Record) {
	for _, peer := range slices.Sorted(maps.Keys(u.connected)) {
		j := u.connected[peer]
		m := j.message
		records = append(records, u.closing("end of "+j.ID, max(j.At, end.UnixMilli()), room.PeerDisconnected{
			ID: room.ID(u.Last.Room), Peer: peer, Reason: room.NodeLost, Identity: room.Identity{
				Subject: m.GetIdentity(), Attributes: room.Attributes(m.GetAttributes()),
				Agent: m.GetPeerType() == pb.ServerMessage_PEER_TYPE_AGENT, Hidden: m.GetHidden(),
			},
		}))
		records = append(records, u.trackRemovals(peer, end)...)
	}
	return records
}

// Finish returns a track_removed for each track of a component, and then room_crashed or room_deleted.
func (u *UnfinishedRoom) Finish(end time.Time, crashed bool) []eventlog.Record {
	var e room.Event = room.RoomDeleted{ID: room.ID(u.Last.Room)}
	if crashed {
		e = room.RoomCrashed{ID: e.Room(), Reason: room.NodeLost}
	}
	return append(u.trackRemovals("", end), u.closing("room of "+u.Last.ID, max(u.Last.At, end.UnixMilli()), e))
}

// trackRemovals takes "" for the tracks of components.
func (u *UnfinishedRoom) trackRemovals(peer string, end time.Time) (records []eventlog.Record) {
	for _, t := range u.tracks {
		if t.removal.GetPeerId() == peer {
			records = append(records, eventlog.Record{
				Class: eventlog.Routine, ID: derivedID("end of " + t.addedID), At: max(t.addedAt, end.UnixMilli()), Room: u.Last.Room, URL: u.Last.URL,
				Message: Marshal(&pb.ServerMessage{Content: &pb.ServerMessage_TrackRemoved_{TrackRemoved: t.removal}}),
			})
		}
	}
	return records
}

func (u *UnfinishedRoom) closing(key string, at int64, e room.Event) eventlog.Record {
	r, _ := RecordOf(e) // its texts come from a valid message
	r.ID, r.At, r.URL = derivedID(key), at, u.Last.URL
	return r
}
