package hooks

import (
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Unfinished follows an event log, and has the rooms and participants whose end its webhooks lack: by
// room id, and then by identity, or under "" for the room itself. It replaces the roster after a crash.
type Unfinished map[string]map[string]beginning

type beginning struct {
	notice
	url    string
	at     time.Time
	tracks []*lkpb.WebhookEvent // the track_published of each that has no track_unpublished
}

// Add takes the next record, of any kind.
func (u Unfinished) Add(r eventlog.Record) {
	e := &lkpb.WebhookEvent{}
	if !eventlog.IsVerbatim(r.Message) || (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(r.Message, e) != nil || e.Room == nil {
		return
	}
	switch identity := e.GetParticipant().GetIdentity(); e.Event {
	case roomStarted, participantJoined:
		if u[r.Room] == nil {
			u[r.Room] = map[string]beginning{}
		}
		b := beginning{notice: notice{e, string(r.Detail)}, url: r.URL, at: time.UnixMilli(r.At)}
		if _, started := u[r.Room][""]; !started { // a room can be older than the log's retention
			u[r.Room][""] = b
		}
		u[r.Room][identity] = b
	case trackPublished, trackUnpublished:
		if b, joined := u[r.Room][identity]; joined && identity != "" {
			b.tracks = slices.DeleteFunc(b.tracks, func(t *lkpb.WebhookEvent) bool { return t.GetTrack().GetSid() == e.GetTrack().GetSid() })
			if e.Event == trackPublished {
				b.tracks = append(b.tracks, e)
			}
			u[r.Room][identity] = b
		}
	case participantLeft:
		delete(u[r.Room], identity)
	case roomFinished:
		delete(u, r.Room)
	}
}

// Close returns the webhooks that end what began before a crash: the room with all participants, or if
// it continues, the peers for which left reports true. Their ids are the same on every node.
func (u Unfinished) Close(id string, crash time.Time, continues bool, left func(peer string) bool) (records []eventlog.Record) {
	for _, identity := range slices.Backward(slices.Sorted(maps.Keys(u[id]))) { // the room comes last
		b := u[id][identity]
		if b.at.After(crash) || continues && (identity == "" || !left(b.peer)) {
			continue
		}
		for _, t := range b.tracks {
			end := notice{WebhookEvent: &lkpb.WebhookEvent{Event: trackUnpublished, Room: t.Room, Participant: t.Participant, Track: t.Track}}
			records = append(records, end.record(room.ID(id), b.url, end.Event+t.Id, crash))
		}
		end := notice{&lkpb.WebhookEvent{Event: roomFinished, Room: b.Room}, b.peer}
		if end.Room.NumParticipants, end.Room.NumPublishers, end.Room.ActiveRecording = 0, 0, false; identity != "" {
			end.Event, end.Participant = participantLeft, b.Participant
			end.Participant.State, end.Participant.DisconnectReason = lkpb.ParticipantInfo_DISCONNECTED, reasonOf(room.NodeLost)
		}
		records = append(records, end.record(room.ID(id), b.url, end.Event+b.Id, crash))
		delete(u[id], identity)
	}
	if !continues {
		delete(u, id)
	}
	return records
}
