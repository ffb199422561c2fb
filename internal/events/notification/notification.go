// Package notification writes server notifications as the original's protocol has them:
// for server sockets and webhooks.
package notification

import (
	"cmp"
	"encoding/json"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/internal/room"
	pb "github.com/fjord-media/fjord/proto"
)

// Encode writes a server notification. It reports false for an event
// that has none, or whose ids are no UTF-8, which the protocol demands.
func Encode(e room.Event) ([]byte, bool) {
	m, ok := message(e)
	if !ok {
		return nil, false
	}
	setDefaultPeerType(m)
	b := Marshal(m)
	return b, len(b) > 0
}

// message is the form that the event log stores, in which only an agent has a peer type.
func message(e room.Event) (*pb.ServerMessage, bool) {
	m := &pb.ServerMessage{}
	ok := setRoomEvent(m, e) || setPeerEvent(m, e) || setTrackEvent(m, e) || setRecordingEvent(m, e) || setCallEvent(m, e) || setReportEvent(m, e)
	setReason(m, e)
	return m, ok
}

func setDefaultPeerType(m *pb.ServerMessage) {
	r := m.ProtoReflect()
	content := r.Get(r.WhichOneof(r.Descriptor().Oneofs().ByName("content"))).Message()
	field := content.Descriptor().Fields().ByName("peer_type")
	if field != nil && !content.Has(field) {
		content.Set(field, protoreflect.ValueOfEnum(pb.ServerMessage_PEER_TYPE_WEBRTC.Number()))
	}
}

func setReason(m *pb.ServerMessage, e room.Event) {
	switch e := e.(type) {
	case room.PeerDisconnected:
		m.GetPeerDisconnected().Reason = string(cmp.Or(e.Reason, room.UnknownReason))
	case room.PeerDeleted:
		m.GetPeerDeleted().Reason = string(e.Reason)
	}
}

// Marshal writes a message; nothing if some text of it is no UTF-8.
func Marshal(m *pb.ServerMessage) []byte {
	b, _ := proto.Marshal(m)
	return b
}

// EncodeReport writes a metrics report, a JSON object.
func EncodeReport(json string) []byte {
	return Marshal(&pb.ServerMessage{Content: &pb.ServerMessage_MetricsReport_{
		MetricsReport: &pb.ServerMessage_MetricsReport{Metrics: json},
	}})
}

func setRoomEvent(m *pb.ServerMessage, e room.Event) bool {
	id := string(e.Room())
	switch e := e.(type) {
	case room.RoomCreated:
		m.Content = &pb.ServerMessage_RoomCreated_{RoomCreated: &pb.ServerMessage_RoomCreated{RoomId: id}}
	case room.RoomDeleted:
		m.Content = &pb.ServerMessage_RoomDeleted_{RoomDeleted: &pb.ServerMessage_RoomDeleted{RoomId: id}}
	case room.RoomCrashed:
		m.Content = &pb.ServerMessage_RoomCrashed_{RoomCrashed: &pb.ServerMessage_RoomCrashed{RoomId: id}}
	case room.ComponentCrashed:
		m.Content = &pb.ServerMessage_ComponentCrashed_{
			ComponentCrashed: &pb.ServerMessage_ComponentCrashed{RoomId: id, ComponentId: e.Component},
		}
	case room.HLSPlayable:
		m.Content = &pb.ServerMessage_HlsPlayable_{HlsPlayable: &pb.ServerMessage_HlsPlayable{RoomId: id, ComponentId: e.Component}}
	case room.HLSUploaded:
		m.Content = &pb.ServerMessage_HlsUploaded_{HlsUploaded: &pb.ServerMessage_HlsUploaded{RoomId: id}}
	case room.HLSUploadCrashed:
		m.Content = &pb.ServerMessage_HlsUploadCrashed_{HlsUploadCrashed: &pb.ServerMessage_HlsUploadCrashed{RoomId: id}}
	default:
		return false
	}
	return true
}

func partCount(r room.Recording) *uint32 {
	if r.PartCount == 0 {
		return nil
	}
	return new(uint32(r.PartCount))
}

func ifKnown(n int64) *uint64 {
	if n <= 0 {
		return nil
	}
	return new(uint64(n))
}

func ifSet(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

func setRecordingEvent(m *pb.ServerMessage, e room.Event) bool {
	switch e := e.(type) {
	case room.RecordingFinished:
		m.Content = &pb.ServerMessage_RecordingFinished_{RecordingFinished: &pb.ServerMessage_RecordingFinished{
			RoomId: string(e.ID), ComponentId: e.Component, Type: e.Type, Location: e.Location, NodeAddress: e.NodeAddress,
			PartCount: partCount(e.Recording), Problem: ifSet(e.Problem), DurationMs: ifKnown(e.Duration.Milliseconds()), Size: ifKnown(e.Size),
			StreamId: ifSet(e.StreamID),
		}}
	case room.RecordingFailed:
		m.Content = &pb.ServerMessage_RecordingFailed_{RecordingFailed: &pb.ServerMessage_RecordingFailed{
			RoomId: string(e.ID), ComponentId: e.Component, Type: e.Type, Location: e.Location, NodeAddress: e.NodeAddress,
			Reason: e.Reason, Retrying: e.Retrying, PartCount: partCount(e.Recording), Problem: ifSet(e.Problem), StreamId: ifSet(e.StreamID),
		}}
	default:
		return false
	}
	return true
}

func setCallEvent(m *pb.ServerMessage, e room.Event) bool {
	call, ok := e.(room.CallStateChanged)
	if ok {
		m.Content = &pb.ServerMessage_CallStateChanged_{CallStateChanged: &pb.ServerMessage_CallStateChanged{
			RoomId: string(call.ID), ComponentId: call.Component, State: call.State, PhoneNumber: call.PhoneNumber,
			Reason: call.Reason, SipStatus: uint32(call.SIPStatus), Detail: call.Detail,
		}}
	}
	return ok
}

func setReportEvent(m *pb.ServerMessage, e room.Event) bool {
	r, ok := e.(room.PeerReport)
	if c := r.Connection; ok {
		m.Content = &pb.ServerMessage_PeerReport_{PeerReport: &pb.ServerMessage_PeerReport{
			RoomId: string(r.ID), PeerId: c.Peer, Report: jsonText(c), Identity: c.Identity, Attributes: string(c.Attributes),
			Hidden: c.Hidden,
		}}
		if c.PeerType == room.PeerAgent {
			m.GetPeerReport().PeerType = pb.ServerMessage_PEER_TYPE_AGENT
		}
	}
	return ok
}

func setPeerEvent(m *pb.ServerMessage, e room.Event) bool {
	id, identity := string(e.Room()), room.IdentityOf(e)
	subject, attributes := identity.Subject, string(identity.Attributes)
	var kind pb.ServerMessage_PeerType
	if identity.Agent {
		kind = pb.ServerMessage_PEER_TYPE_AGENT
	}
	switch e := e.(type) {
	case room.PeerAdded:
		m.Content = &pb.ServerMessage_PeerAdded_{PeerAdded: &pb.ServerMessage_PeerAdded{RoomId: id, PeerId: e.Peer, PeerType: kind, Hidden: identity.Hidden, Identity: subject, Attributes: attributes}}
	case room.PeerDeleted:
		m.Content = &pb.ServerMessage_PeerDeleted_{PeerDeleted: &pb.ServerMessage_PeerDeleted{RoomId: id, PeerId: e.Peer, PeerType: kind, Hidden: identity.Hidden, Identity: subject, Attributes: attributes}}
	case room.PeerConnected:
		m.Content = &pb.ServerMessage_PeerConnected_{PeerConnected: &pb.ServerMessage_PeerConnected{RoomId: id, PeerId: e.Peer, PeerType: kind, Hidden: identity.Hidden, Identity: subject, Attributes: attributes}}
	case room.PeerDisconnected:
		m.Content = &pb.ServerMessage_PeerDisconnected_{
			PeerDisconnected: &pb.ServerMessage_PeerDisconnected{RoomId: id, PeerId: e.Peer, PeerType: kind, Hidden: identity.Hidden, Identity: subject, Attributes: attributes},
		}
	case room.PeerCrashed:
		m.Content = &pb.ServerMessage_PeerCrashed_{PeerCrashed: &pb.ServerMessage_PeerCrashed{RoomId: id, PeerId: e.Peer, PeerType: kind, Hidden: identity.Hidden, Identity: subject, Attributes: attributes, Reason: e.Reason}}
	case room.PeerPermissionsUpdated:
		m.Content = &pb.ServerMessage_PeerMetadataUpdated_{PeerMetadataUpdated: &pb.ServerMessage_PeerMetadataUpdated{
			RoomId: id, PeerId: e.Peer, PeerType: kind, Identity: subject, Attributes: attributes, Metadata: jsonText(e.Metadata), Permissions: jsonText(e.Permissions.Effective()),
		}}
	case room.PeerMetadataUpdated:
		m.Content = &pb.ServerMessage_PeerMetadataUpdated_{
			PeerMetadataUpdated: &pb.ServerMessage_PeerMetadataUpdated{RoomId: id, PeerId: e.Peer, PeerType: kind, Identity: subject, Attributes: attributes, Metadata: jsonText(e.Metadata)},
		}
	default:
		return false
	}
	return true
}

func setTrackEvent(m *pb.ServerMessage, e room.Event) bool {
	id := string(e.Room())
	switch e := e.(type) {
	case room.TrackAdded:
		peer, component := endpointIDs(e.Endpoint)
		m.Content = &pb.ServerMessage_TrackAdded_{TrackAdded: &pb.ServerMessage_TrackAdded{
			RoomId: id, PeerId: peer, ComponentId: component, Track: encodeTrack(e.Track),
		}}
	case room.TrackRemoved:
		peer, component := endpointIDs(e.Endpoint)
		m.Content = &pb.ServerMessage_TrackRemoved_{TrackRemoved: &pb.ServerMessage_TrackRemoved{
			RoomId: id, PeerId: peer, ComponentId: component, Track: encodeTrack(e.Track),
		}}
	case room.TrackMetadataUpdated:
		peer, component := endpointIDs(e.Endpoint)
		m.Content = &pb.ServerMessage_TrackMetadataUpdated_{TrackMetadataUpdated: &pb.ServerMessage_TrackMetadataUpdated{
			RoomId: id, PeerId: peer, ComponentId: component, Track: encodeTrack(e.Track),
		}}
	default:
		return false
	}
	return true
}

func endpointIDs(e room.Endpoint) (peer, component *string) {
	if e.Component != "" {
		return nil, &e.Component
	}
	return &e.Peer, nil
}

func encodeTrack(t room.Track) *pb.ServerMessage_Track {
	kind := pb.ServerMessage_TRACK_TYPE_UNSPECIFIED
	switch t.Type {
	case "video":
		kind = pb.ServerMessage_TRACK_TYPE_VIDEO
	case "audio":
		kind = pb.ServerMessage_TRACK_TYPE_AUDIO
	}
	return &pb.ServerMessage_Track{Id: t.ID, Type: kind, Metadata: jsonText(t.Metadata), MutedBy: t.MutedBy}
}

// jsonText is a value as JSON; null when it has none.
func jsonText(v any) string {
	if raw, ok := v.(json.RawMessage); ok && len(raw) > 0 {
		return string(raw) // as the client wrote it
	}
	b, err := json.Marshal(v)
	if err != nil {
		return "null"
	}
	return string(b)
}
