package httpapi_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	httpapi "github.com/fjord-media/fjord/http"
	pb "github.com/fjord-media/fjord/proto"

	"github.com/fjord-media/fjord/internal/room"
)

func prepare(t *testing.T, o httpapi.WebhookOptions, e room.Event) room.Webhook {
	t.Helper()
	o.Topics = room.Topics()
	w := httpapi.NewWebhooks(t.Context(), o)
	hook, ok := w.Prepare("http://backend", e)
	if err := w.Close(t.Context(), 0); err != nil || !ok {
		t.Fatalf("%T has no webhook: %v", e, err)
	}
	return hook
}

// Every notification of the protocol has a JSON body, which the OpenAPI file describes.
func TestJSONWebhooks(t *testing.T) {
	ana := room.Identity{Subject: "ana", Attributes: `{"name":"<Ana>","n":12345678901234567890}`}
	const who = `"attributes":{"name":"<Ana>","n":12345678901234567890},"identity":"ana",`
	track := room.Track{ID: "t", Type: "video", Metadata: json.RawMessage("{\"a\":\"\xff\"}"), MutedBy: "server"}
	recording := room.Recording{ID: "r", Component: "c", Type: "hls", Location: "s3://b/p", NodeAddress: "n:1"}
	stream := recording
	stream.StreamID = "0a"
	d, seen := readDescription(t), map[string]bool{}
	for _, c := range []struct {
		event room.Event
		has   string
	}{
		{room.RoomCreated{ID: "r", WebhookURL: "secret"}, `"data":{"roomId":"r"}`},
		{room.RoomDeleted{ID: "r"}, `"type":"room_deleted"`},
		{room.RoomCrashed{ID: "r", Reason: errors.New("panic")}, `"reason":"crashed"`},
		{room.RoomCrashed{ID: "r", Reason: &room.LostRoomError{Err: room.NodeLost, At: time.UnixMilli(1500)}}, `"timestamp":"1970-01-01T00:00:01.500Z","data":{"reason":"node_lost"`},
		{room.PeerAdded{ID: "r", Peer: "p", Identity: ana}, who},
		{room.PeerConnected{ID: "r", Peer: "p"}, `"data":{"peerId":"p","peerType":"webrtc","roomId":"r"}`},
		{room.PeerDisconnected{ID: "r", Peer: "p", Identity: ana, Reason: room.Left}, who + `"peerId":"p","peerType":"webrtc","reason":"left"`},
		{room.PeerDisconnected{ID: "r", Peer: "p"}, `"reason":"unknown"`},
		{room.PeerDeleted{ID: "r", Peer: "p", Reason: room.RoomEnded}, `"reason":"room_ended"`},
		{room.PeerCrashed{ID: "r", Peer: "p", Identity: ana, Reason: "bad offer"}, who},
		{room.PeerMetadataUpdated{ID: "r", Peer: "p", Metadata: []any{1, "a"}}, `"metadata":[1,"a"]`},
		{room.PeerPermissionsUpdated{ID: "r", Peer: "p"}, `"metadata":null,"peerId":"p","peerType":"webrtc","permissions":{"publishAudio":true`},
		{room.TrackAdded{ID: "r", Endpoint: room.Endpoint{Peer: "p"}, Track: track}, `"mutedBy":"server","type":"video"}`},
		{room.TrackRemoved{ID: "r", Endpoint: room.Endpoint{Component: "c"}, Track: track}, `"componentId":"c"`},
		{room.TrackMetadataUpdated{ID: "r", Endpoint: room.Endpoint{Peer: "p"}, Track: track}, `"metadata":{"a":`},
		{room.ComponentCrashed{ID: "r", Component: "c"}, `"componentId":"c"`},
		{room.HLSPlayable{ID: "r", Component: "c"}, `"componentId":"c"`},
		{room.HLSUploaded{ID: "r"}, `"type":"hls_uploaded"`},
		{room.HLSUploadCrashed{ID: "r"}, `"type":"hls_upload_crashed"`},
		{room.RecordingFinished{Recording: recording}, `"location":"s3://b/p"`},
		{room.RecordingFinished{Recording: recording, Duration: time.Minute, Size: 5 << 30}, `"durationMs":60000,"location":"s3://b/p","nodeAddress":"n:1","roomId":"r","size":5368709120`},
		{room.RecordingFinished{Recording: stream}, `"streamId":"0a"`},
		{room.RecordingFailed{Recording: stream, Reason: "full"}, `"streamId":"0a"`},
		{room.RecordingFailed{Recording: recording, Reason: "full"}, `"retrying":false`},
		{room.CallStateChanged{ID: "r", Component: "c", State: "ended", SIPStatus: 486}, `"sipStatus":486`},
		{measuredConnection(), `"audio":{"playedMs":9000,"concealedMs":30}`},
	} {
		hook := prepare(t, httpapi.WebhookOptions{JSON: new(true)}, c.event)
		var body map[string]any
		err := json.Unmarshal(hook.Body, &body)
		if err == nil {
			err = d.check(schema{Ref: "#/components/schemas/WebhookEvent"}, body, "body")
		}
		if err != nil || !utf8.Valid(hook.Body) || body["id"] != hook.ID || !strings.Contains(string(hook.Body), c.has) {
			t.Fatalf("%s, want %s: %v", hook.Body, c.has, err)
		}
		seen[body["type"].(string)] = true
	}
	socketOnly := []string{"authenticated", "auth_request", "subscribe_request", "subscribe_response", "metrics_report"}
	kinds := (&pb.ServerMessage{}).ProtoReflect().Descriptor().Fields()
	for i := range kinds.Len() {
		if name := string(kinds.Get(i).Name()); !seen[name] && !slices.Contains(socketOnly, name) {
			t.Errorf("%s is not tested", name)
		}
	}
}

func TestProtobufHasTheReasonAndThePeerType(t *testing.T) {
	var got pb.ServerMessage
	err := proto.Unmarshal(prepare(t, httpapi.WebhookOptions{}, room.PeerDisconnected{ID: "r", Peer: "p", Reason: room.Left}).Body, &got)

	left := got.GetPeerDisconnected()
	if err != nil || left.GetReason() != "left" || left.GetPeerType() != pb.ServerMessage_PEER_TYPE_WEBRTC {
		t.Errorf("%v: %v", &got, err)
	}
}
