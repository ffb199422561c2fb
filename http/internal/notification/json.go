package notification

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/room"
)

// jsonBody has the payload structure that Standard Webhooks recommends.
type jsonBody struct {
	ID        string         `json:"id"`
	Type      string         `json:"type"`
	Timestamp string         `json:"timestamp"`
	Data      map[string]any `json:"data"`
}

// EncodeJSON writes the body of a JSON webhook, and reports false for an event that has none. It is
// derived from the protobuf message, so that it gains every new type and field.
func EncodeJSON(e room.Event, id string, at time.Time, peerTypes bool) ([]byte, bool) {
	m, ok := message(e, Options{Reasons: true, PeerTypes: peerTypes})
	if !ok {
		return nil, false
	}
	r := m.ProtoReflect()
	content := r.WhichOneof(r.Descriptor().Oneofs().ByName("content"))
	data := jsonFields(r.Get(content).Message())
	if crash, ok := e.(room.RoomCrashed); ok { // only the sender of a webhook knows it
		data["reason"] = room.EndReason(crash.Reason)
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(jsonBody{
		ID: id, Type: string(content.Name()), Timestamp: at.UTC().Format("2006-01-02T15:04:05.000Z"), Data: data,
	})
	// Raw metadata are copied as the client wrote them, and strict parsers refuse invalid UTF-8.
	return bytes.ToValidUTF8(bytes.TrimSpace(b.Bytes()), []byte("\uFFFD")), err == nil
}

// ContentType is that of a webhook's body. It is read from the body, because a node that adopts a
// webhook may have another format. No ServerMessage begins with "{", which would open a group.
func ContentType(body []byte) string {
	if bytes.HasPrefix(body, []byte("{")) {
		return "application/json"
	}
	return "application/x-protobuf"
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
