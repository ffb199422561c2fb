package roomservice

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// watchedRooms records the ids of the rooms that requests reach, and fails those requests.
type watchedRooms struct {
	room.Service
	reached []room.ID
}

func (w *watchedRooms) reach(id room.ID) error {
	w.reached = append(w.reached, id)
	return room.ErrUnreachable
}

func (w *watchedRooms) Get(_ context.Context, id room.ID) (room.Room, error) {
	return room.Room{}, w.reach(id)
}
func (w *watchedRooms) Delete(_ context.Context, id room.ID) error { return w.reach(id) }
func (w *watchedRooms) Moderate(_ context.Context, id room.ID, _ room.Action) error {
	return w.reach(id)
}

// call sends a request about the room "a/b". A nil grant stands for a token of another key.
func call(grant *auth.Grant, verb, method, padding string) (status int, reached []room.ID) {
	keys, watched := auth.Keys{Configured: []auth.Key{{Name: "key", Secret: "secret"}}}, &watchedRooms{}
	mux := twirp.New(keys.FromRequest, slog.New(slog.DiscardHandler))
	Register(mux, rooms.Rooms{Service: watched}, Options{})
	if grant == nil {
		keys, grant = auth.Keys{Configured: []auth.Key{{Name: "key", Secret: "other"}}}, &auth.Grant{RoomCreate: true, RoomList: true, RoomAdmin: true, Room: "a/b"}
	}
	token, _ := keys.Sign(auth.Claims{Caller: project.Caller{Key: "key"}, Video: *grant}, time.Minute)
	body := cmp.Or(map[string]string{"CreateRoom": `{"name":"a/b"}`, "ListRooms": `{"names":["a/b"]}`}[method], `{"room":"a/b"}`)
	request := httptest.NewRequest(verb, "/twirp/"+prefix+method, strings.NewReader(body+padding))
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	mux.ServeHTTP(response, request)
	return response.Code, watched.reached
}

func TestEachMethodNeedsItsGrant(t *testing.T) {
	grants := map[string]*auth.Grant{
		"create": {RoomCreate: true}, "list": {RoomList: true}, "admin": {RoomAdmin: true, Room: "a/b"},
		"admin of another room": {RoomAdmin: true, Room: "other"}, "admin of no room": {RoomAdmin: true},
		"admin of the room's id": {RoomAdmin: true, Room: string(room.IDOfName("", "a/b"))},
		"participant":            {RoomJoin: true, Room: "a/b", Agent: true, Recorder: true}, "another key": nil,
	}
	for method, needed := range map[string]string{
		"CreateRoom": "create", "DeleteRoom": "create", "ListRooms": "list",
		"UpdateRoomMetadata": "admin", "ListParticipants": "admin", "GetParticipant": "admin", "RemoveParticipant": "admin",
		"UpdateParticipant": "admin", "MutePublishedTrack": "admin", "UpdateSubscriptions": "admin", "SendData": "admin",
	} {
		for name, grant := range grants {
			status, reached := call(grant, http.MethodPost, method, "")
			served := status == http.StatusServiceUnavailable && len(reached) == 1 && reached[0] == room.IDOfName("", "a/b")
			refused := status == http.StatusUnauthorized && len(reached) == 0
			if name == needed && !served || name != needed && !refused {
				t.Errorf("%s as %s: status %d, reached %v", method, name, status, reached)
			}
		}
	}
}

func TestRequestsAreCheckedBeforeTheirMethodRuns(t *testing.T) {
	creator := &auth.Grant{RoomCreate: true}
	for _, c := range []struct {
		grant                 *auth.Grant
		verb, method, padding string
		want                  int
	}{
		{nil, http.MethodPost, "Unknown", "", http.StatusUnauthorized},
		{nil, http.MethodPost, "DeleteRoom", "malformed", http.StatusUnauthorized},
		{creator, http.MethodGet, "DeleteRoom", "", http.StatusNotFound},
		{creator, http.MethodPost, "DeleteRoom", strings.Repeat(" ", 4<<20), http.StatusBadRequest},
	} {
		if status, reached := call(c.grant, c.verb, c.method, c.padding); status != c.want || len(reached) > 0 {
			t.Errorf("%s %s: status %d, want %d; reached %v", c.verb, c.method, status, c.want, reached)
		}
	}
}

func TestHiddenParticipantStaysHidden(t *testing.T) {
	response, actions := post(t, "UpdateParticipant", "application/json", `{"room":"r","identity":"viewer","permission":{"hidden":true,"can_publish":true}}`)
	if response.Code != http.StatusOK || strings.Contains(actions, "promote") || !strings.Contains(actions, `"PublishAudio":false`) {
		t.Errorf("status %d, actions %s", response.Code, actions)
	}
	r, _ := new(fixedRoom).Get(t.Context(), "r")
	if count := rooms.Describe(r).NumParticipants; count != 3 {
		t.Errorf("%d participants, want two visible peers and the camera", count)
	}
}

func TestUpdateMakesNoAgent(t *testing.T) {
	update := func(agent string) string {
		_, actions := post(t, "UpdateParticipant", "application/json", `{"room":"r","identity":"ana","permission":{"can_publish_data":true,"agent":`+agent+`}}`)
		grants, _, _ := strings.Cut(actions, " ")
		return grants
	}

	if with, without := update("true"), update("false"); with != without || !strings.Contains(with, "SetGrants") {
		t.Errorf("%s, want %s", with, without)
	}
}
