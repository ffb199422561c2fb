package notification

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/events/eventlog"
)

// jsonBody has the payload structure that Standard Webhooks recommends.
type jsonBody struct {
	ID        string         `json:"id"`
	Type      string         `json:"type"`
	Timestamp string         `json:"timestamp"`
	Data      map[string]any `json:"data"`
}

// JSON returns the body of a record's JSON webhook. It is derived from the protobuf message, so that it
// gains every new type and field. For a type that only a later release knows, it reports false and
// the body has the type "unknown".
func JSON(record eventlog.Record) ([]byte, bool) {
	m, d, ok := parse(record)
	if ok {
		setDefaultPeerType(m)
		r := m.ProtoReflect()
		content := r.WhichOneof(r.Descriptor().Oneofs().ByName("content"))
		data := jsonFields(r.Get(content).Message())
		if d.Reason != "" {
			data["reason"] = d.Reason
		}
		if d.RoomName != "" {
			data["roomName"] = d.RoomName
		}
		if d.Metadata != "" {
			data["metadata"] = json.RawMessage(d.Metadata)
		}
		if body := encodeBody(record, string(content.Name()), data); len(body) > 0 {
			return body, true
		}
	}
	return encodeBody(record, "unknown", map[string]any{"roomId": record.Room}), false
}

// encodeBody returns nothing if data has invalid JSON.
func encodeBody(r eventlog.Record, kind string, data map[string]any) []byte {
	body, _ := jsonvalue.Encode(jsonBody{ID: r.ID, Type: kind, Timestamp: time.UnixMilli(r.At).UTC().Format("2006-01-02T15:04:05.000Z"), Data: data})
	return body
}

// ContentType is that of a webhook's body. It is read from the body, because a node that adopts a
// webhook may have another format. No ServerMessage begins with "{", which would open a group.
func ContentType(body []byte) string {
	if bytes.HasPrefix(body, []byte("{")) {
		return "application/json"
	}
	return "application/x-protobuf"
}

// TypeOf returns a text that is equal for the bodies of one type and format.
func TypeOf(body []byte) string {
	var event struct{ Type, Event string } // a verbatim record has Event
	if json.Unmarshal(body, &event) == nil {
		return event.Type + event.Event
	}
	_, _, size := protowire.ConsumeTag(body)
	return string(body[:max(size, 0)])
}

// jsonFields leaves out empty fields, except booleans. hidden is present only for viewers, as in REST.
func jsonFields(m protoreflect.Message) map[string]any {
	object, fields := map[string]any{}, m.Descriptor().Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); m.Has(f) || f.Kind() == protoreflect.BoolKind && f.Name() != "hidden" {
			object[f.JSONName()] = jsonValue(f, m.Get(f))
		}
	}
	return object
}

func jsonValue(f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch name := f.Name(); {
	case f.Kind() == protoreflect.MessageKind:
		return jsonFields(v.Message())
	case f.Kind() == protoreflect.EnumKind: // TRACK_TYPE_VIDEO is "video"
		text := string(f.Enum().Values().ByNumber(v.Enum()).Name())
		return strings.ToLower(text[strings.LastIndexByte(text, '_')+1:])
	case name == "metadata", name == "attributes", name == "permissions", name == "report":
		return json.RawMessage(v.String())
	}
	return v.Interface()
}
