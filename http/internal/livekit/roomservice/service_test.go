package roomservice

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// fixedRoom records the actions, and never changes. Of its peers, only ana uses a LiveKit SDK.
type fixedRoom struct {
	room.Service
	sid     string
	actions []string
}

func (f *fixedRoom) Get(context.Context, room.ID) (room.Room, error) {
	return room.Room{ID: "r", Components: []room.Component{{ID: "camera", Type: "rtsp"}, {ID: "stream", Type: "hls"}}, Peers: []room.Peer{
		{ID: "a", Status: room.Connected, Identity: room.Identity{Subject: "ana", Attributes: `{"livekitKind":"standard"}`}, Metadata: livekit.Profile{SID: f.sid}.Encode()},
		{ID: "b", Status: room.Connected, Tracks: []room.Track{{ID: "t", Type: "audio", MutedBy: "peer"}}},
		{ID: "viewer", Status: room.Connected, Identity: room.Identity{Hidden: true}},
		{ID: "away", Status: room.Disconnected},
	}}, nil
}

func (*fixedRoom) List(context.Context) ([]room.Room, error)         { return nil, room.ErrUnreachable }
func (*fixedRoom) Delete(context.Context, room.ID) error             { return nil }
func (*fixedRoom) DeletePeer(context.Context, room.ID, string) error { return nil }

func (f *fixedRoom) Moderate(_ context.Context, _ room.ID, a room.Action) error {
	text, err := json.Marshal(a)
	f.actions = append(f.actions, fmt.Sprintf("%T%s", a, text))
	return err
}

func post(t *testing.T, method, contentType, body string) (response *httptest.ResponseRecorder, actions string) {
	f, response := &fixedRoom{sid: livekit.NewParticipantSID("a")}, httptest.NewRecorder()
	mux := twirp.New(func(*http.Request) (auth.Claims, error) {
		return auth.Claims{Video: auth.Grant{RoomAdmin: true, RoomCreate: true, RoomList: true, Room: "r"}}, nil
	}, slog.New(slog.DiscardHandler))
	Register(mux, rooms.Rooms{Service: f}, Options{})
	request := httptest.NewRequest(http.MethodPost, "/twirp/"+prefix, strings.NewReader(body))
	request.URL.Path += method
	request.Header.Set("Content-Type", contentType)
	synctest.Test(t, func(*testing.T) { mux.ServeHTTP(response, request) })
	return response, strings.Join(f.actions, " ")
}

type example struct {
	method, fields string
	status         int
	action         string // a part of the actions; empty: none
}

func (e example) body() string {
	if e.method == "ListRooms" || e.method == "CreateRoom" {
		return `{` + e.fields + `}`
	}
	return `{"room":"r",` + e.fields + `}`
}

func examples() []example {
	track := `"` + livekit.TrackSID("b", "t") + `"`
	return []example{
		{"ListRooms", `"future":0`, 503, ""},
		{"CreateRoom", `"name":"x","maxParticipant":2`, 501, ""},
		{"CreateRoom", `"name":"x","room_preset":"a"`, 501, ""},
		{"RemoveParticipant", `"identity":"b","revoke_token_ts":946684800`, 200, ""}, // the start of simulated time
		{"RemoveParticipant", `"identity":"b","revoke_token_ts":946684740`, 501, ""},
		{"RemoveParticipant", `"identity":"b","revoke_token_ts":946684860`, 501, ""},
		{"ListRooms", `"names":1`, 400, ""},
		{"ForwardParticipant", `"identity":"b"`, 501, ""},
		{"CreateRoom", `"name":""`, 400, ""},
		{"CreateRoom", `"name":"x","egress":{}`, 501, ""},
		{"UpdateRoomMetadata", `"metadata":""`, 200, `{"livekit.metadata":""}`},
		{"UpdateRoomMetadata", `"metadata":"` + strings.Repeat("x", livekit.MaxRoomMetadata+1) + `"`, 400, ""},
		{"GetParticipant", `"identity":"camera"`, 200, ""},
		{"GetParticipant", `"identity":"stream"`, 404, ""},
		{"RemoveParticipant", `"identity":"away"`, 404, `"Tool":"leave","Target":"away"`},
		{"UpdateParticipant", `"identity":"camera"`, 412, ""},
		{"UpdateParticipant", `"identity":"ana","name":"unconfirmed"`, 503, `"To":["ana"],"Reliable":true,"Control":true`},
		{"UpdateParticipant", `"identity":"ana","permission":{},"name":"` + strings.Repeat("x", 257) + `"`, 400, ""},
		{"UpdateParticipant", `"identity":"b","metadata":"x"`, 412, ""},
		{"UpdateParticipant", `"identity":"b","name":"B","attributes":{"old":""}`, 200, `{"name":"B","old":null}`},
		{"UpdateParticipant", `"identity":"b","permission":{"can_subscribe":true}`, 200, `"PublishScreen":false,"Subscribe":true`},
		{"UpdateParticipant", `"identity":"b","permission":{"hidden":true}`, 501, ""},
		{"UpdateParticipant", `"identity":"viewer","permission":{}`, 200, `"promote","Target":"viewer"}} room.SetPermissions`},
		{"MutePublishedTrack", `"identity":"b","muted":true,"track_sid":` + track, 200, `"Track":"t","Muted":true`},
		{"MutePublishedTrack", `"identity":"b","trackSid":` + track, 412, ""},
		{"MutePublishedTrack", `"identity":"ana","trackSid":` + track, 404, ""},
		{"UpdateSubscriptions", `"identity":"viewer","trackSids":[` + track + `]`, 200, `["t"]`},
		{"SendData", `"destinationSids":["PA_gone"]`, 200, ""},
		{"SendData", `"kind":"LOSSY","destinationSids":["` + livekit.Endpoint{ID: "b"}.Participant().Sid + `"]`, 200, `"To":["b"],"Reliable":false`},
		{"SendData", `"data":"` + strings.Repeat("A", 100_000) + `"`, 400, ""},
		{"SendData", `"topic":"fjord.message","data":"WzFd","destinationIdentities":["ana"]`, 200, `SendMessage{"Peer":"a","Message":[1]}`},
		{"SendData", `"topic":"fjord.message","data":"AAAA"`, 400, ""},
	}
}

func TestRequestsBecomeRoomOperations(t *testing.T) {
	for _, e := range examples() {
		response, actions := post(t, e.method, "application/json; charset=UTF-8", e.body())
		if response.Code != e.status || !strings.Contains(actions, e.action) || e.action == "" && actions != "" {
			t.Errorf("%s %.100s: %d %s, actions %s", e.method, e.fields, response.Code, response.Body, actions)
		}
	}
}

func FuzzRequest(f *testing.F) {
	for _, e := range examples() {
		f.Add(e.method, fmt.Sprintf("%.500s", e.body()))
		f.Add(e.method, "\x0a\x01r\x12\x03ana")
	}
	f.Fuzz(func(t *testing.T, method, body string) {
		for _, contentType := range []string{"application/json", "application/protobuf"} {
			response, _ := post(t, method, contentType, body)
			if response.Code == http.StatusInternalServerError || response.Code != http.StatusOK && !json.Valid(response.Body.Bytes()) {
				t.Errorf("%d %s", response.Code, response.Body)
			}
		}
	})
}
