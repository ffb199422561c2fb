package httpapi_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/rules/admit"

	"github.com/fjord-media/fjord/internal/room"
)

func TestUnreadFieldsOfAVisitorAreRefused(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, nil)
	id := newRoom(t, s, room.Config{})
	invitation := invitationTo(t, api, id, `{"host":true}`)
	with := func(members string) string { return `{"invitation":"` + invitation + `"` + members + `}` }

	const form = "application/x-www-form-urlencoded"
	for _, c := range []struct {
		path, contentType, body string
		status                  int
		text                    string
	}{
		{"/call/join", jsonContent, with(`,"name":"Ana","token":"t","viewer":null`), 201, "peer_websocket_url"},
		{"/call/join", jsonContent, with(`,"name":7`), 400, "'name' is ignored, because it is not a string"},
		{"/call/join", form, "invitation=" + url.QueryEscape(invitation) + "&names=Ana", 400, "unknown field 'names'; did you mean 'name'?"},
		{"/call/join", jsonContent, `{"invite":"x"}`, 400, "This link is not complete"},
		{"/call/mute_all", jsonContent, with(`,"except":["p"]`), 400, "send it in the query"},
		{"/call/mute_all?except=a;b", jsonContent, with(""), 400, "a part of the query is ignored"},
		{"/call/mute_all?except=a&except=b", jsonContent, with(""), 400, "several values"},
		{"/call/settings?locked=true&waitingroom=true", jsonContent, with(""), 400, "'waitingRoom'?"},
	} {
		w := send(api, "", c.path, c.contentType, strings.NewReader(c.body))
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.text) {
			t.Errorf("%s %s: %d %s, want %d %q", c.path, c.body, w.Code, w.Body, c.status, c.text)
		}
	}

	expectAnswer(t, api, http.MethodGet, "/room/"+string(id)+"/meeting", "", http.StatusOK, `"locked":false`)
}

func TestGuestWhoStopsWaitingIsUnlisted(t *testing.T) {
	s := startSurface(t, nil)
	api, id := surfaceAPI(s, nil), newRoom(t, s, room.Config{RoomID: "r"})
	invitation := invitationTo(t, api, id, "")
	expectAnswer(t, api, http.MethodPatch, "/room/r/meeting", `{"waitingRoom":true}`, http.StatusNoContent, "")
	for _, guest := range []string{"ana", "ben"} {
		cfg := room.PeerConfig{Type: room.PeerWebRTC, Invited: true, GuestID: guest, Step: admit.Connect}
		if _, err := s.rooms.AddPeer(t.Context(), id, cfg); !errors.Is(err, admit.ErrWaiting) {
			t.Fatal(err)
		}
	}

	stop := func(roomID, guest string, status int) {
		t.Helper()
		peerToken := s.tokens.SignGuest(token.Claims{Room: roomID, Peer: guest}, token.Guest{Issued: time.Now()})
		expectAnswer(t, api, http.MethodPost, "/call/stop_waiting", fmt.Sprintf(`{"invitation":%q,"token":%q}`, invitation, peerToken), status, "")
	}
	stop("other", "ben", http.StatusBadRequest)
	stop("r", "unknown", http.StatusNoContent)
	stop("r", "ana", http.StatusNoContent)
	stop("r", "ana", http.StatusNoContent)

	r, err := s.rooms.Get(t.Context(), id)
	if waiting := r.Meeting.Waiting(time.Now().UnixMicro()); err != nil || !slices.Equal(waiting, []string{"ben"}) {
		t.Errorf("%q wait: %v", waiting, err)
	}
}
