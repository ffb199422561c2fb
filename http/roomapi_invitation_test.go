package httpapi_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

// invite asks for a link to a room and returns it with its end.
func invite(t *testing.T, api http.Handler, id room.ID, body string) (link string, until time.Time) {
	t.Helper()
	answer := drive(t, api, http.MethodPost, "/room/"+string(id)+"/invitation", body)
	var added struct {
		Data struct {
			URL       string
			ExpiresAt time.Time
		}
	}
	if err := json.NewDecoder(answer.Body).Decode(&added); err != nil || answer.StatusCode != http.StatusCreated {
		t.Fatalf("status %d, %v", answer.StatusCode, err)
	}
	return added.Data.URL, added.Data.ExpiresAt
}

// exchange posts to /call/join without any token; it returns status and body.
func exchange(api http.Handler, body string) (int, string) {
	r := httptest.NewRequest(http.MethodPost, "/call/join", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func invitationBody(invitation string) string { return fmt.Sprintf(`{"invitation":%q}`, invitation) }

func newRoom(t *testing.T, s *surface, cfg room.Config) room.ID {
	t.Helper()
	created, err := s.rooms.Create(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return created.Room.ID
}

func surfaceAPI(s *surface, change func(*httpapi.Options)) http.Handler {
	return newTestAPI(func(o *httpapi.Options) {
		o.Rooms, o.Tokens, o.Host = s.rooms, s.tokens, "test:1234"
		if change != nil {
			change(o)
		}
	})
}

// TestInvitation: a link leads to a peer of the room, with a token of its own.
func TestInvitation(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, func(o *httpapi.Options) {
		o.PeerAddress = func(room.ID) string { return "holder.test:5002" }
	})
	id := newRoom(t, s, room.Config{})
	for body, valid := range map[string]time.Duration{
		"": 24 * time.Hour, `{"validSeconds":null}`: 24 * time.Hour, `{"validSeconds":60}`: time.Minute, `{"validSeconds":2592000}`: 30 * 24 * time.Hour,
	} {
		link, until := invite(t, api, id, body)
		if left := time.Until(until); left > valid || left < valid-10*time.Second {
			t.Errorf("%s: good for %s", body, left)
		}
		address, invitation, _ := strings.Cut(link, "#")
		if address != "http://holder.test:5002/call" {
			t.Errorf("link %s", link)
		}
		status, answer := exchange(api, invitationBody(invitation))
		var joined struct {
			Data struct {
				Token            string
				PeerWebsocketURL string `json:"peer_websocket_url"`
				Peer             map[string]any
			}
		}
		if err := json.Unmarshal([]byte(answer), &joined); err != nil || status != http.StatusCreated {
			t.Fatalf("%d %s", status, answer)
		}
		d := joined.Data
		claims, err := s.tokens.Verify(d.Token, time.Now())
		if err != nil || claims.Room != string(id) || claims.Peer != d.Peer["id"] || len(d.Peer) != 1 || d.PeerWebsocketURL != "holder.test:5002/socket/peer/websocket" {
			t.Errorf("%s: %+v, %v", answer, claims, err)
		}
	}
	if r, err := s.rooms.Get(t.Context(), id); err != nil || len(r.Peers) != 4 {
		t.Errorf("%d peers after four exchanges, %v", len(r.Peers), err)
	}
}

func TestInvitationScheme(t *testing.T) {
	s := startSurface(t, nil)
	id := newRoom(t, s, room.Config{})
	for proto, want := range map[string]string{"": "http://", "http": "http://", "https": "https://", "HTTPS": "https://"} {
		r := httptest.NewRequest(http.MethodPost, "/room/"+string(id)+"/invitation", nil)
		r.Header.Set("Authorization", "Bearer token")
		r.Header.Set("X-Forwarded-Proto", proto)
		w := httptest.NewRecorder()
		surfaceAPI(s, nil).ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), `"url":"`+want+"test:1234/call#") {
			t.Errorf("%q: %s", proto, w.Body)
		}
	}
	r := httptest.NewRequest(http.MethodPost, "https://test:1234/room/"+string(id)+"/invitation", nil) // sets TLS
	r.Header.Set("Authorization", "Bearer token")
	w := httptest.NewRecorder()
	surfaceAPI(s, nil).ServeHTTP(w, r)
	if !strings.Contains(w.Body.String(), `"url":"https://`) {
		t.Error(w.Body)
	}
}

func TestInvitationRefused(t *testing.T) {
	s := startSurface(t, nil)
	id := newRoom(t, s, room.Config{RoomID: "here"})
	long := newRoom(t, s, room.Config{RoomID: room.ID(strings.Repeat("r", 3000))})
	for _, c := range []struct {
		id     room.ID
		body   string
		status int
		text   string
	}{
		{id, `{"validSeconds":0}`, 400, "Expected validSeconds to be a number from 1 to 2592000, got: 0"},
		{id, `{"validSeconds":-5}`, 400, "got: -5"},
		{id, `{"validSeconds":2592001}`, 400, "got: 2592001"},
		{id, `{"validSeconds":1.5}`, 400, "got: 1.5"},
		{id, `{"validSeconds":"soon"}`, 400, "got: soon"},
		{id, `{"validSeconds":99999999999999999999}`, 400, "validSeconds"},
		{"elsewhere", "", 404, "Room elsewhere does not exist"},
		{long, "", 400, "too long for an invitation"},
	} {
		answer := drive(t, surfaceAPI(s, nil), http.MethodPost, "/room/"+string(c.id)+"/invitation", c.body)
		body, err := io.ReadAll(answer.Body)
		if err != nil || answer.StatusCode != c.status || !strings.Contains(string(body), c.text) {
			t.Errorf("%.20s %s: %d %s", c.id, c.body, answer.StatusCode, body)
		}
	}
	off := surfaceAPI(s, func(o *httpapi.Options) { o.PeersDisabled = true })
	if answer := drive(t, off, http.MethodPost, "/room/here/invitation", ""); answer.StatusCode != http.StatusBadRequest {
		t.Errorf("without WebRTC: %d", answer.StatusCode)
	}
	w := httptest.NewRecorder()
	surfaceAPI(s, nil).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/room/here/invitation", nil))
	if w.Code != http.StatusUnauthorized {
		t.Errorf("without the API token: %d", w.Code)
	}
}

// TestJoinRefused: each fault has a status and a sentence of its own.
func TestJoinRefused(t *testing.T) {
	s := startSurface(t, nil)
	full := 0
	id := newRoom(t, s, room.Config{MaxPeers: &full})
	now := time.Now()
	sign := func(id room.ID, until time.Time) string {
		return invitationBody(s.tokens.SignInvitation(string(id), until))
	}
	peerToken := s.tokens.Sign(token.Claims{Room: string(id), Peer: "p"}, now)
	for name, c := range map[string]struct {
		body   string
		status int
		text   string
	}{
		"nothing":          {"", 400, "not complete"},
		"no text":          {`{"invitation":5}`, 400, "not complete"},
		"cut":              {invitationBody("AAAA"), 400, "not complete"},
		"a peer token":     {invitationBody(peerToken), 400, "not complete"},
		"the API token":    {invitationBody("token"), 400, "not complete"},
		"no JSON":          {"{", 400, "Bad Request"},
		"long":             {invitationBody(strings.Repeat("A", 5000)), 413, "Request Entity Too Large"},
		"expired":          {sign(id, now.Add(-time.Second)), 410, "expired"},
		"expired, gone":    {sign("gone", now.Add(-time.Second)), 410, "expired"},
		"no such room":     {sign("gone", now.Add(time.Hour)), 404, "ended"},
		"no place is left": {sign(id, now.Add(time.Hour)), 409, "full"},
	} {
		if status, body := exchange(surfaceAPI(s, nil), c.body); status != c.status || !strings.Contains(body, c.text) {
			t.Errorf("%s: %d %s", name, status, body)
		}
	}
	for _, c := range []struct {
		err    error
		status int
	}{{room.ErrPeersDisabled, 501}, {room.ErrUnreachable, 503}, {context.DeadlineExceeded, 500}} {
		api := surfaceAPI(s, func(o *httpapi.Options) { o.Rooms = refusing{s.rooms, c.err} })
		if status, body := exchange(api, sign(id, now.Add(time.Hour))); status != c.status {
			t.Errorf("%v: %d %s", c.err, status, body)
		}
	}
}

// refusing adds no peers.
type refusing struct {
	room.Service
	err error
}

func (r refusing) AddPeer(context.Context, room.ID, room.PeerConfig) (room.Peer, error) {
	return room.Peer{}, fmt.Errorf("add peer: %w", r.err)
}

// FuzzJoinCall: no body lets anybody in but that with the invitation.
func FuzzJoinCall(f *testing.F) {
	signer, err := token.New("secret")
	if err != nil {
		f.Fatal(err)
	}
	good := signer.SignInvitation("r", time.Now().Add(24*time.Hour))
	f.Add([]byte(invitationBody(good)))
	f.Add([]byte(invitationBody(good[1:])))
	f.Add([]byte(`{"invitation":["` + good + `"]}`))
	f.Add([]byte(invitationBody(signer.Sign(token.Claims{Room: "r", Peer: "p"}, time.Now()))))
	api := newTestAPI(func(o *httpapi.Options) { o.Tokens, o.Rooms = signer, refusing{o.Rooms, room.ErrPeerLimit} })
	f.Fuzz(func(t *testing.T, body []byte) {
		status, answer := exchange(api, string(body))
		if status == http.StatusConflict && !bytes.Contains(body, []byte(good[20:30])) && !bytes.Contains(body, []byte(`\u`)) {
			t.Errorf("%q was let in", body)
		}
		if status >= 500 || status < 400 {
			t.Errorf("%q: %d %s", body, status, answer)
		}
	})
}

// FuzzInvitationRequest: any body is answered, and links are made for whole
// seconds within the limits only.
func FuzzInvitationRequest(f *testing.F) {
	signer, err := token.New("secret")
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(`{"validSeconds":60}`))
	f.Add([]byte(`{"validSeconds":1e3}`))
	f.Add([]byte(`{"validSeconds":{}}`))
	rooms := newFakeRooms()
	if _, err := rooms.Create(context.Background(), room.Config{RoomID: "r"}); err != nil {
		f.Fatal(err)
	}
	api := newTestAPI(func(o *httpapi.Options) { o.Rooms, o.Tokens = rooms, signer })
	f.Fuzz(func(t *testing.T, body []byte) {
		r := httptest.NewRequest(http.MethodPost, "/room/r/invitation", bytes.NewReader(body))
		r.Header.Set("Authorization", "Bearer token")
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		var made struct{ Data struct{ ExpiresAt time.Time } }
		switch {
		case w.Code == http.StatusCreated:
			if err := json.Unmarshal(w.Body.Bytes(), &made); err != nil || time.Until(made.Data.ExpiresAt) > 30*24*time.Hour {
				t.Errorf("%q: %s", body, w.Body)
			}
		case w.Code >= 500:
			t.Errorf("%q: %d %s", body, w.Code, w.Body)
		}
	})
}

// A new invitation ends with its room. One of an earlier release names only the id.
func TestInvitationEndsWithItsRoom(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, nil)
	issue := func(api http.Handler) string {
		link, _ := invite(t, api, "standup", "")
		_, invitation, _ := strings.Cut(link, "#")
		return invitation
	}
	expect := func(name, invitation string, want int) {
		t.Helper()
		if status, body := exchange(api, invitationBody(invitation)); status != want {
			t.Errorf("%s: %d %s, want %d", name, status, body, want)
		}
	}
	newRoom(t, s, room.Config{RoomID: "standup"})
	first, unbound := issue(api), s.tokens.Invite(token.Invitation{Room: "standup", Until: time.Now().Add(time.Hour)})
	expect("first room", first, http.StatusCreated)
	if err := s.rooms.Delete(t.Context(), "standup"); err != nil {
		t.Fatal(err)
	}
	newRoom(t, s, room.Config{RoomID: "standup"})
	expect("second room, old link", first, http.StatusNotFound)
	expect("second room, new link", issue(api), http.StatusCreated)
	expect("second room, unbound link", unbound, http.StatusCreated)
}
