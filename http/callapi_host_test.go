package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

func invitationTo(t *testing.T, api http.Handler, id room.ID, options string) string {
	t.Helper()
	link, _ := invite(t, api, id, options)
	_, invitation, _ := strings.Cut(link, "#")
	return invitation
}

// asVisitor posts an invitation to a path below /call, without the API token.
func asVisitor(api http.Handler, path, invitation string) (int, string) {
	r := httptest.NewRequest(http.MethodPost, "/call/"+path, strings.NewReader(invitationBody(invitation)))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func wantAsVisitor(t *testing.T, api http.Handler, path, invitation string, status int, text string) {
	t.Helper()
	if got, body := asVisitor(api, path, invitation); got != status || !strings.Contains(body, text) {
		t.Errorf("%s: %d %s, want %d %s", path, got, body, status, text)
	}
}

// peerOf adds a peer with an invitation.
func peerOf(t *testing.T, s *surface, api http.Handler, id room.ID, invitation string) room.Peer {
	t.Helper()
	wantAsVisitor(t, api, "join", invitation, http.StatusCreated, "token")
	r, err := s.rooms.Get(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return r.Peers[len(r.Peers)-1]
}

func TestHostActsInItsRoomOnly(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, nil)
	own, other := newRoom(t, s, room.Config{RoomID: "own"}), newRoom(t, s, room.Config{RoomID: "other"})
	host := invitationTo(t, api, own, `{"host":true}`)
	var info struct {
		Data struct{ GuestInvitation string }
	}
	_, body := asVisitor(api, "info", host)
	if err := json.Unmarshal([]byte(body), &info); err != nil {
		t.Fatal(err)
	}
	guest, stranger := peerOf(t, s, api, own, info.Data.GuestInvitation), peerOf(t, s, api, other, invitationTo(t, api, other, ""))
	if !guest.Permissions.Effective().SendMessages || stranger.Permissions.IsSet() {
		t.Errorf("permissions: %+v with chat, %+v without options", guest.Permissions.Effective(), stranger.Permissions.Effective())
	}

	actions := []string{"peer/" + guest.ID + "/remove", "peer/" + guest.ID + "/void_pass", "peer/" + guest.ID + "/track/t/mute", "peer/" + guest.ID + "/track/t/unmute", "recording/start", "recording/stop"}
	for _, action := range actions {
		for _, invitation := range []string{info.Data.GuestInvitation, invitationTo(t, api, own, ""), invitationTo(t, api, own, `{"chat":true,"host":false}`)} {
			wantAsVisitor(t, api, action, invitation, http.StatusForbidden, "Only a host")
		}
		wantAsVisitor(t, api, action, host[1:], http.StatusBadRequest, "not complete")
	}
	wantAsVisitor(t, api, "peer/"+stranger.ID+"/remove", host, http.StatusNotFound, "has left")
	wantAsVisitor(t, api, "peer/"+stranger.ID+"/track/t/mute", host, http.StatusNotFound, "has left")
	wantAsVisitor(t, api, actions[0], host, http.StatusNoContent, "")
	for id, want := range map[room.ID]int{own: 0, other: 1} {
		if r, err := s.rooms.Get(t.Context(), id); err != nil || len(r.Peers) != want {
			t.Errorf("room %s has %d peers, want %d: %v", id, len(r.Peers), want, err)
		}
	}

	// A later room with the same id is another room.
	if err := s.rooms.Delete(t.Context(), own); err != nil {
		t.Fatal(err)
	}
	newRoom(t, s, room.Config{RoomID: "own"})
	later := peerOf(t, s, api, own, invitationTo(t, api, own, ""))
	for _, path := range append(actions, "info", "peer/"+later.ID+"/remove") {
		wantAsVisitor(t, api, path, host, http.StatusNotFound, "This call has ended")
	}
}

// fullDisk refuses every component.
type fullDisk struct{ room.Service }

func (fullDisk) AddComponent(context.Context, room.ID, room.ComponentConfig) (room.Component, error) {
	return room.Component{}, room.ErrNoDiskSpace
}

func TestRecordingIsOfferedWhereItWorks(t *testing.T) {
	s := startSurface(t, nil)
	enabled := surfaceAPI(s, func(o *httpapi.Options) { o.ComponentsUsed, o.Rooms = []string{"recording"}, fullDisk{s.rooms} })
	h264, anyCodec := newRoom(t, s, room.Config{VideoCodec: new("h264")}), newRoom(t, s, room.Config{})
	disabled := surfaceAPI(s, nil)
	host := invitationTo(t, disabled, h264, `{"host":true}`)
	wantAsVisitor(t, disabled, "info", host, http.StatusOK, `"host":true,"recordable":false`)
	wantAsVisitor(t, disabled, "recording/start", host, http.StatusConflict, "cannot be recorded")
	wantAsVisitor(t, disabled, "info", host, http.StatusOK, "FJ_COMPONENTS_USED")
	withoutFFmpeg := surfaceAPI(s, func(o *httpapi.Options) { o.ComponentsUsed, o.Recorder.NoFFmpeg = []string{"recording"}, true })
	wantAsVisitor(t, withoutFFmpeg, "info", host, http.StatusOK, "installs ffmpeg")
	wantAsVisitor(t, withoutFFmpeg, "info", host, http.StatusOK, `"recordsAudioOnly":true`)
	wantAsVisitor(t, enabled, "info", invitationTo(t, enabled, anyCodec, `{"host":true}`), http.StatusOK, `"recordable":true`)
	host = invitationTo(t, enabled, h264, `{"host":"true","chat":false}`)
	wantAsVisitor(t, enabled, "info", host, http.StatusOK, `"chat":false,"host":true,"recordable":true`)
	wantAsVisitor(t, enabled, "recording/start", host, http.StatusServiceUnavailable, "no space left")
	wantAsVisitor(t, enabled, "recording/stop", host, http.StatusNoContent, "")
	wantAsVisitor(t, enabled, "info", invitationTo(t, enabled, h264, ""), http.StatusOK, `"host":false,"recordable":false,"recording":false,"streaming":false,"lastEnd":0,"frameOrigins":[]}`)
}

func TestInvitationOptionsAreRefused(t *testing.T) {
	s := startSurface(t, nil)
	path := "/room/" + string(newRoom(t, s, room.Config{})) + "/invitation"
	api := surfaceAPI(s, nil)
	for body, want := range map[string]int{
		`{"host":1}`: http.StatusBadRequest, `{"chat":"yes"}`: http.StatusBadRequest, `{"host":false,"chat":null}`: http.StatusCreated,
	} {
		response := drive(t, api, http.MethodPost, path, body)
		if _ = response.Body.Close(); response.StatusCode != want {
			t.Errorf("%s: %d, want %d", body, response.StatusCode, want)
		}
	}
}

func TestHostRightsOutlastTheInvitation(t *testing.T) {
	s := startSurface(t, nil)
	api, id := surfaceAPI(s, nil), newRoom(t, s, room.Config{RoomID: "r"})
	life, _ := s.rooms.Life(t.Context(), id)
	expired := s.tokens.Invite(token.Invitation{Room: "r", Life: life, Host: true, Until: time.Now().Add(-time.Second)})
	join := func(options string) (peer, peerToken string) {
		var joined struct {
			Data struct {
				Peer  struct{ ID string }
				Token string
			}
		}
		_, body := asVisitor(api, "join", invitationTo(t, api, id, options))
		if err := json.Unmarshal([]byte(body), &joined); err != nil {
			t.Fatal(err)
		}
		return joined.Data.Peer.ID, joined.Data.Token
	}
	want := func(path, invitation, peerToken string, status int, text string) {
		t.Helper()
		expectAnswer(t, api, http.MethodPost, "/call/"+path, fmt.Sprintf(`{"invitation":%q,"token":%q}`, invitation, peerToken), status, text)
	}
	_, host := join(`{"host":true}`)
	removedPeer, removed := join(`{"host":true}`)
	guestPeer, guest := join("")

	want("settings?locked=true", expired, host, http.StatusNoContent, "")
	want("info", expired, host, http.StatusOK, `"streaming":false,"expired":true,`)
	want("info", expired, host, http.StatusOK, `"locked":true`)
	want("info", expired, guest, http.StatusOK, `"host":false`)
	want("join", expired, host, http.StatusGone, "has expired")
	want("meeting", expired[1:], host, http.StatusBadRequest, "not complete")
	want("peer/"+removedPeer+"/remove", expired, host, http.StatusNoContent, "")
	backends := s.tokens.Sign(token.Claims{Room: "r", Peer: guestPeer}, time.Now())
	for _, path := range []string{"meeting", "recordings", "recordings/x", "recording/stop", "end"} {
		want(path, expired, guest, http.StatusForbidden, "Only a host")
		for _, refused := range []string{"", removed, backends, host + "x"} {
			want(path, expired, refused, http.StatusGone, "has expired")
		}
	}

	want("end", expired, host, http.StatusNoContent, "")
	if r, err := s.rooms.Get(t.Context(), id); err != nil || len(r.Peers) > 0 {
		t.Errorf("after the end: %+v, %v", r.Peers, err)
	}
	want("recordings", expired, host, http.StatusOK, "[]")
	want("recordings", expired, removed, http.StatusGone, "has expired")
	if err := s.rooms.Delete(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	newRoom(t, s, room.Config{RoomID: "r"})
	want("recordings", expired, host, http.StatusNotFound, "has ended")
}

func TestPermanentInvitation(t *testing.T) {
	s := startSurface(t, nil)
	api, id := surfaceAPI(s, nil), newRoom(t, s, room.Config{RoomID: "r"})
	const path, permanent = "/room/r/invitation", `{"permanent":true}`
	expectAnswer(t, api, http.MethodPost, path, `{"permanent":true,"validSeconds":60}`, http.StatusBadRequest, "only one of")
	expectAnswer(t, api, http.MethodPost, path, permanent, http.StatusCreated, `"expiresAt":null`)
	expectAnswer(t, api, http.MethodGet, "/room/r", "", http.StatusOK, `"persistent":true`)
	if i, err := s.tokens.ReadInvitation(invitationTo(t, api, id, permanent), time.Now().AddDate(100, 0, 0)); err != nil || i.Life == 0 {
		t.Errorf("in 100 years: %+v, %v", i, err)
	}
}
