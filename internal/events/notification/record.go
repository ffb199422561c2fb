package notification

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	pb "github.com/fjord-media/fjord/proto"
)

// detail is what an event has beyond its protobuf message. It is stored as JSON: fields may be added,
// but not renamed.
type detail struct {
	Reason   room.Disconnect `json:",omitzero"`        // of RoomCrashed
	Life     int64           `json:",omitzero,string"` // of PeerReport
	Inferred bool            `json:",omitzero"`        // of PeerReport
	Restored bool            `json:",omitzero"`        // of RoomCreated
	Metadata string          `json:",omitzero"`        // of PeerAdded, as JSON
	RoomName string          `json:",omitzero"`        // of RoomCreated and PeerReport
}

func (d detail) encode() []byte {
	text, _ := json.Marshal(d) // it has only text and numbers
	return text
}

// RecordOf encodes an event for the event log. It reports false for an event without a notification.
func RecordOf(e room.Event) (eventlog.Record, bool) {
	m, ok := message(e)
	encoded, err := proto.Marshal(m)
	if err != nil {
		replaceInvalidUTF8(m.ProtoReflect())
		encoded = Marshal(m)
	}
	id, at := identify(e)
	r := eventlog.Record{Class: eventlog.Essential, ID: id, At: at.UnixMilli(), Room: string(e.Room()), Message: encoded}
	switch e := e.(type) {
	case room.TrackAdded, room.TrackRemoved:
		r.Class = eventlog.Routine
	case room.PeerAdded:
		if e.Metadata != nil {
			r.Detail = detail{Metadata: jsonText(e.Metadata)}.encode()
		}
	case room.PeerConnected, room.RoomDeleted:
		r.Urgent = true
	case room.PeerMetadataUpdated:
		r.Class, r.Subject = eventlog.Routine, "peer "+e.Peer
	case room.TrackMetadataUpdated:
		r.Class, r.Subject = eventlog.Routine, "track "+e.Track.ID
	case room.RoomCreated:
		if e.Restored || e.Name != "" {
			r.Detail = detail{Restored: e.Restored, RoomName: e.Name}.encode()
		}
	case room.RoomCrashed:
		r.Detail = detail{Reason: room.EndReason(e.Reason)}.encode()
	case room.PeerReport:
		r.Detail = detail{Life: e.Life, Inferred: e.Inferred, RoomName: e.Connection.RoomName}.encode()
	}
	return r, ok
}

// replaceInvalidUTF8 is for metadata, which are kept as the client wrote them, and for the texts of
// other programs. Protobuf and strict JSON parsers refuse invalid UTF-8.
func replaceInvalidUTF8(m protoreflect.Message) {
	for field, value := range m.Range {
		if field.Kind() == protoreflect.MessageKind {
			replaceInvalidUTF8(value.Message())
		} else if field.Kind() == protoreflect.StringKind {
			m.Set(field, protoreflect.ValueOfString(strings.ToValidUTF8(value.String(), "\uFFFD")))
		}
	}
}

// identify returns the id and the time of an event. Events are recorded as they happen, and by one
// node, except those about a dead node.
func identify(e room.Event) (id string, at time.Time) {
	if crash, ok := e.(room.RoomCrashed); ok {
		if lost, ok := errors.AsType[*room.LostRoomError](crash.Reason); ok {
			return derivedID(lost.Key), lost.At
		}
	}
	if r, ok := e.(room.PeerReport); ok && r.Inferred {
		return derivedID(r.Connection.ID), *r.Connection.LeftAt
	}
	return "msg_" + rand.Text(), time.Now()
}

// derivedID looks like a random id, and is the same on every node.
func derivedID(key string) string {
	sum := sha256.Sum256([]byte(key))
	return "msg_" + base32.StdEncoding.EncodeToString(sum[:])[:26]
}

// parse reports false for a type that only a later release knows.
func parse(r eventlog.Record) (m *pb.ServerMessage, d detail, ok bool) {
	m = &pb.ServerMessage{}
	ok = !eventlog.IsVerbatim(r.Message) && proto.Unmarshal(r.Message, m) == nil && m.GetContent() != nil && (r.Detail == nil || json.Unmarshal(r.Detail, &d) == nil)
	return m, d, ok
}

// Protobuf returns the bytes that Encode returns for the record's event.
func Protobuf(r eventlog.Record) []byte {
	m, _, ok := parse(r)
	if !ok {
		return r.Message
	}
	setDefaultPeerType(m)
	return Marshal(m)
}

// ReportOf decodes the record of a PeerReport. It reports false for other records.
func ReportOf(r eventlog.Record) (room.PeerReport, bool) {
	if r.Detail == nil {
		return room.PeerReport{}, false
	}
	m, d, ok := parse(r)
	report := room.PeerReport{ID: room.ID(r.Room), Life: d.Life, Inferred: d.Inferred}
	ok = ok && json.Unmarshal([]byte(m.GetPeerReport().GetReport()), &report.Connection) == nil
	return report, ok
}
