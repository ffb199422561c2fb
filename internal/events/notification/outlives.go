package notification

import (
	"bytes"

	"google.golang.org/protobuf/proto"

	pb "github.com/fjord-media/fjord/proto"
)

// OutlivesRoom is room.OutlivesRoom for a webhook in any format. LiveKit's events are all in their room's order.
func OutlivesRoom(body []byte) bool {
	switch typeName(body) {
	case "hls_uploaded", "hls_upload_crashed", "recording_finished", "recording_failed", "call_state_changed", "peer_report":
		return true
	}
	return false
}

// typeName is the type as a JSON webhook has it, or "" for a damaged body.
func typeName(body []byte) string {
	if bytes.HasPrefix(body, []byte("{")) {
		return TypeOf(body)
	}

	m := &pb.ServerMessage{}
	_ = proto.Unmarshal(body, m) // a damaged message has no content
	r := m.ProtoReflect()
	if content := r.WhichOneof(r.Descriptor().Oneofs().ByName("content")); content != nil {
		return string(content.Name())
	}
	return ""
}
