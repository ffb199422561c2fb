package httpapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// failingRooms finds no room.
type failingRooms struct {
	room.Service
	err error
}

func (f failingRooms) Get(context.Context, room.ID) (room.Room, error) { return room.Room{}, f.err }

func TestRefusalsBelowCallHaveCodes(t *testing.T) {
	s, d := startSurface(t, nil), readDescription(t)
	api := surfaceAPI(s, nil)
	id := newRoom(t, s, room.Config{})
	guest, host := invitationBody(invitationTo(t, api, id, "")), invitationBody(invitationTo(t, api, id, `{"host":true}`))

	expect := func(api http.Handler, request, body, want string) {
		t.Helper()
		method, path, _ := strings.Cut(request, " ")
		response := drive(t, api, method, path, body)
		defer response.Body.Close()

		var got map[string]any
		text, _ := io.ReadAll(response.Body)
		_ = json.Unmarshal(text, &got) // the schema refuses what is left otherwise
		err := d.check(d.Components.Schemas["Error"], got, request)
		if code, _ := got["code"].(string); err != nil || code != want {
			t.Errorf("%s gets %s, want the code %q: %v", request, text, want, err)
		}
	}

	expect(api, "POST /call/info", invitationBody("x"), "link-invalid")
	expect(api, "POST /call/join", invitationBody(s.tokens.SignInvitation(string(id), time.Now().Add(-time.Hour))), "link-expired")
	expect(api, "POST /call/end", guest, "not-host")
	expect(api, "POST /call/peer/x/remove", host, "no-such-peer")
	expect(api, "POST /call/recording/start", host, "recording-off")
	expect(api, "POST /call/recordings/x", host, "no-such-recording")
	expect(api, "POST /call/settings?locked=maybe", host, "bad-request")
	expect(api, "POST /call/leave", guest, "bad-request")
	expect(api, "POST //call/info/", "{", "bad-request")
	expect(api, "POST /call/%ff", "", "bad-request")
	expect(api, "POST /call/unknown", guest, "bad-request")
	expect(api, "GET /room/missing", "", "")
	expect(api, "POST /room", "{", "")

	for err, code := range map[error]string{
		admit.ErrLocked: "room-locked", room.ErrPeerLimit: "room-full", room.ErrNotFound: "room-ended", room.ErrTokenRevoked: "link-revoked",
		room.ErrSuspended: "unreachable", room.ErrUnsupported: "server-outdated", io.ErrNoProgress: "server-error",
	} {
		failing := surfaceAPI(s, func(o *httpapi.Options) { o.Rooms = failingRooms{s.rooms, fmt.Errorf("wrapped: %w", err)} })
		expect(failing, "POST /call/info", guest, code)
	}

	wantAsVisitor(t, api, "info", strings.Repeat("x", 5000), http.StatusRequestEntityTooLarge, `"code":"bad-request"`)
	for range 20 {
		asVisitor(api, "info", "x")
	}
	wantAsVisitor(t, api, "info", "x", http.StatusTooManyRequests, `"code":"link-invalid"`)
}

func TestInfoHasAdviceCodeAndFrameOrigins(t *testing.T) {
	s := startSurface(t, nil)
	plain := surfaceAPI(s, nil)
	host := invitationTo(t, plain, newRoom(t, s, room.Config{}), `{"host":true}`)
	wantAsVisitor(t, plain, "info", host, http.StatusOK, `"recordingAdviceCode":"recording-off"`)
	wantAsVisitor(t, plain, "info", host, http.StatusOK, `"frameOrigins":[]}`)

	framed := surfaceAPI(s, func(o *httpapi.Options) {
		o.CallFrameOrigins, o.ComponentsUsed, o.Recorder.NoFFmpeg = []string{"https://*.a.example"}, []string{"recording"}, true
	})
	wantAsVisitor(t, framed, "info", host, http.StatusOK, `"recordingAdviceCode":"no-ffmpeg"`)
	wantAsVisitor(t, framed, "info", host, http.StatusOK, `"frameOrigins":["https://*.a.example"]`)
}
