package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit"
	pb "github.com/fjord-media/fjord/proto"
)

type claims = map[string]any

// admitting is a surface that takes join tokens, and has the room "r".
type admitting struct {
	*surface
	*httpapi.Admission
	t *testing.T
}

func startAdmitting(t *testing.T) *admitting {
	a := &admitting{t: t, Admission: &httpapi.Admission{Keys: token.JoinKeys{[]byte(testkit.JoinKey)}}}
	a.Rooms = func() room.Service { return a.rooms }
	a.surface = startSurface(t, func(o *httpapi.SocketOptions) { o.Admitter = a.Admission })
	newRoom(t, a.surface, room.Config{RoomID: "r"})
	return a
}

func tokenOfAna(more claims) string { return testkit.JoinToken(testkit.JoinKey, "r", "ana", more) }

func (a *admitting) want(got, want error) {
	a.t.Helper()
	if !errors.Is(got, want) {
		a.t.Errorf("%v, want %v", got, want)
	}
}

// enters returns the ticket with which the token's client may join.
func (a *admitting) enters(more claims, want error) (ticket admit.Ticket) {
	a.t.Helper()
	a.want(a.Enter(a.t.Context(), tokenOfAna(more), func(_ token.Claims, given admit.Ticket) error {
		ticket = given
		return nil
	}), want)
	return ticket
}

func (a *admitting) peers() []room.Peer {
	r, _ := a.rooms.Get(a.t.Context(), "r")
	return r.Peers
}

func (a *admitting) turnOn(setting string) {
	a.want(a.rooms.Moderate(a.t.Context(), "r", room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{setting: 1}}}), nil)
}

func TestExpiredJoinTokenAddsNothing(t *testing.T) {
	a := startAdmitting(t)
	a.enters(claims{"exp": 2}, token.ErrExpired)
	a.enters(claims{"exp": 2, "room": "new", "create": true}, token.ErrExpired)
	if len(a.peers()) > 0 || a.rooms.Has("new") {
		t.Fatalf("peers: %+v; it has created a room: %t", a.peers(), a.rooms.Has("new"))
	}
	for _, c := range []struct {
		more claims
		want admit.Ticket
	}{
		{claims{}, admit.Ticket{Admitted: true}},
		{claims{"replace": true}, admit.Ticket{Replace: true, Admitted: true}},
		{claims{"exp": 2}, admit.Ticket{Expired: true}},
	} {
		c.more["iat"], c.want.Issued = 1, 1000
		if got := a.enters(c.more, nil); got != c.want {
			t.Errorf("%v: %+v", c.more, got)
		}
	}
	_, err := a.Admit(t.Context(), tokenOfAna(claims{"exp": 2}))
	a.want(err, token.ErrExpired)
}

func TestRevokedJoinTokens(t *testing.T) {
	a := startAdmitting(t)
	a.enters(claims{"iat": 1000}, nil)
	a.Deletions.Add("r", 2_000_999)
	a.enters(claims{"iat": 2000}, room.ErrNotFound)
	a.enters(claims{"iat": 2000, "exp": 2001}, room.ErrNotFound)
	a.enters(claims{"iat": 2001}, nil)

	a.Deletions.Ask = func(context.Context, []byte) [][]byte { return [][]byte{[]byte("2000999")} }
	if a.enters(claims{"iat": 2000, "room": "elsewhere", "create": true}, room.ErrNotFound); a.rooms.Has("elsewhere") {
		t.Error("the token has created a room that another node has deleted")
	}
}

func TestRevokedTokenDoesNotEnterARoomThatAppearsMeanwhile(t *testing.T) {
	a := startAdmitting(t)
	for id, c := range map[room.ID]struct {
		key  string
		want error
	}{"deleted": {"deleted", room.ErrNotFound}, "removed": {admit.SubjectKey("removed", "ana"), room.ErrTokenRevoked}} {
		a.Deletions.Ask = func(context.Context, []byte) [][]byte {
			a.Deletions.Add(c.key, 2_000_999)
			newRoom(t, a.surface, room.Config{RoomID: id})
			return nil
		}
		a.enters(claims{"iat": 2000, "room": id, "create": true}, c.want)
	}
}

func TestRemovalsAreKeptForOtherProtocols(t *testing.T) {
	a := &httpapi.Admission{OtherTokens: true}
	a.Notify(room.PeerDeleted{ID: "r", Peer: "removed", Identity: room.Identity{Subject: "ana"}, Revoked: 5, Requested: true})
	a.Notify(room.PeerDeleted{ID: "r", Peer: "timed out"})
	if until := a.Deletions.Until(admit.SubjectKey("r", "ana")); until != 5 || !a.Removed("r", "removed") || a.Removed("r", "timed out") {
		t.Errorf("revoked until %d; removed: %v", until, a.Removals.Latest(2))
	}
}

func TestRemovalsOfOneProjectDisplaceOnlyItsOwn(t *testing.T) {
	const loud, quiet = "loud_paaaaaaaaaa--talk", "quiet_paaaaaaaaaa--talk"
	a := &httpapi.Admission{}
	a.Removals.Limit = admit.MaxRemovals
	a.Notify(room.PeerDeleted{ID: quiet, Peer: "ana", Requested: true})
	a.Notify(room.PeerDeleted{ID: "talk", Peer: "ben", Requested: true})
	for i := range 2 * admit.MaxRemovals {
		a.Notify(room.PeerDeleted{ID: loud, Peer: fmt.Sprint(i), Requested: true})
	}

	if !a.Removed(quiet, "ana") || !a.Removed("talk", "ben") || !a.Removed(loud, fmt.Sprint(2*admit.MaxRemovals-1)) {
		t.Error("a removal of another owner, or the latest one, is dropped")
	}
	if all, _ := a.Removals.Page(0, 3*admit.MaxRemovals); len(all) != admit.MaxRemovals {
		t.Errorf("the list has %d entries", len(all))
	}
}

func TestWhenAJoinTokenCreatesNoRoom(t *testing.T) {
	a := startAdmitting(t)
	a.enters(claims{"room": strings.Repeat("r", room.MaxID+1)}, token.ErrInvalid)
	for _, c := range []struct {
		create             any
		serverIDs, noPeers bool
		want               error
	}{
		{nil, false, false, room.ErrNotFound},
		{false, false, false, room.ErrNotFound},
		{claims{"roomId": "another"}, false, false, token.ErrInvalid},
		{claims{"maxPeers": 0}, false, false, room.ErrPeerLimit},
		{true, true, false, token.ErrInvalid},
		{true, false, true, room.ErrPeersDisabled},
		{[]any{true}, false, false, token.ErrInvalid},
		{claims{"maxPeers": 1}, false, false, nil},
	} {
		a.ServerIDs, a.NoPeers = c.serverIDs, c.noPeers
		if a.enters(claims{"room": "new", "create": c.create}, c.want); a.rooms.Has("new") != (c.want == nil) {
			t.Fatalf("%+v: the room exists: %t", c, a.rooms.Has("new"))
		}
	}
}

func TestOnlyAnExemptJoinTokenPassesTheWaitingRoom(t *testing.T) {
	a := startAdmitting(t)
	a.turnOn(admit.WaitingRoom)
	a.enters(claims{"exempt": false}, admit.ErrWaiting)
	_, err := a.rooms.AddPeer(t.Context(), "r", room.PeerConfig{Identity: room.Identity{Subject: "ben"}})
	a.want(err, nil)
	a.enters(claims{"sub": "ben"}, admit.ErrWaiting)
	if a.enters(claims{"exempt": true, "hidden": true}, nil); len(a.peers()) != 2 || !a.peers()[1].Identity.Hidden {
		t.Errorf("%+v", a.peers())
	}
}

type silentSocket struct{}

func (silentSocket) Send([]byte)       {}
func (silentSocket) Close(int, string) {}

func TestRefusedJoinChangesNoConnectedPeer(t *testing.T) {
	a := startAdmitting(t)
	join := func(c token.Claims, _ admit.Ticket) error {
		_, err := a.Join(t.Context(), "r", c.Peer, silentSocket{})
		return err
	}
	a.want(a.Enter(t.Context(), tokenOfAna(claims{"iat": 1}), join), nil)
	a.want(a.Enter(t.Context(), tokenOfAna(claims{"attributes": claims{"role": "host"}}), join), room.ErrPeerConnected)
	if got := a.peers()[0].Identity.Attributes; got != "" {
		t.Errorf("attributes %s", got)
	}
}

// resumingSocket belongs to a client that replaces its own earlier socket.
type resumingSocket struct{ silentSocket }

func (resumingSocket) Client() room.Client { return room.Client{ID: "client"} }

func TestOnlyAValidTokenThatHasJoinedChangesItsPeer(t *testing.T) {
	a := startAdmitting(t)
	for i, c := range []struct {
		expires any
		role    string
		want    room.Attributes
	}{{4e9, "guest", `{"role":"guest"}`}, {9, "expired", `{"role":"guest"}`}, {4e9, "host", `{"role":"host"}`}} {
		text := tokenOfAna(claims{"iat": i + 1, "exp": c.expires, "attributes": claims{"role": c.role}})
		a.want(a.Enter(t.Context(), text, func(c token.Claims, _ admit.Ticket) error {
			_, err := a.Join(t.Context(), "r", c.Peer, resumingSocket{})
			return err
		}), nil)
		if got := a.peers()[0].Identity.Attributes; got != c.want {
			t.Errorf("after the token of the role %s: %s", c.role, got)
		}
	}
}

func TestRightsOfGuests(t *testing.T) {
	a := startAdmitting(t)
	guest := func(id string, g token.Guest, age time.Duration) token.Peer {
		g.Issued = time.Now().Add(-age)
		return token.Peer{Room: "r", Peer: id, Guest: &g}
	}
	old := guest("old", token.Guest{}, (room.InvitedTimeout+1)*time.Second)
	a.want(a.AddGuest(t.Context(), old), nil)
	a.want(a.ReturnGuest(t.Context(), old), room.ErrPeerNotFound)
	a.want(a.AddGuest(t.Context(), guest("viewer", token.Guest{Viewer: true}, 0)), nil)
	a.turnOn(admit.Locked)
	a.want(a.AddGuest(t.Context(), guest("guest", token.Guest{Chat: true}, 0)), admit.ErrLocked)
	a.want(a.AddGuest(t.Context(), guest("host", token.Guest{Host: true}, 0)), nil)
	if all := a.peers(); len(all) != 2 || !all[0].Identity.Hidden || all[0].Permissions.Effective().PublishAudio {
		t.Errorf("want the viewer and the host, got %+v", all)
	}

	api := surfaceAPI(a.surface, nil)
	var info struct {
		Data struct{ ViewerInvitation string }
	}
	_, body := asVisitor(api, "info", invitationTo(t, api, "r", `{"host":true}`))
	a.want(json.Unmarshal([]byte(body), &info), nil)
	if i, err := a.tokens.ReadInvitation(info.Data.ViewerInvitation, time.Now()); err != nil || !i.Viewer || i.Host {
		t.Errorf("the link that a host passes to viewers grants %+v: %v", i, err)
	}
}

func TestJoinTokenOpensOnlyItsOwnWHIPResources(t *testing.T) {
	a := startAdmitting(t)
	newRoom(t, a.surface, room.Config{RoomID: "other"})
	a.enters(nil, nil)
	a.enters(claims{"sub": "ben"}, nil)
	api := surfaceAPI(a.surface, func(o *httpapi.Options) { o.Sockets, o.Admission = a.sockets, a.Admission })
	own, ofBen := "/whip/r/"+a.peers()[0].ID+"/session", "/whip/r/"+a.peers()[1].ID+"/session"
	valid, expired := tokenOfAna(nil), tokenOfAna(claims{"exp": 2})
	for _, c := range []struct {
		path, token string
		accepted    bool
	}{
		{"/whip/r", valid, true}, {own, valid, true}, {own, expired, true},
		{"/whip/r", expired, false}, {"/whip/other", valid, false}, {ofBen, valid, false},
		{own, tokenOfAna(claims{"nbf": time.Now().Unix() + 600}), false},
	} {
		r, w := httptest.NewRequest(http.MethodGet, c.path, nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+c.token)
		if api.ServeHTTP(w, r); c.accepted && w.Code != http.StatusNoContent || !c.accepted && w.Code != http.StatusUnauthorized {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}

// Clients stop reconnecting at exactly these reasons.
func TestCloseReasonsOfRefusedTokens(t *testing.T) {
	a := startAdmitting(t)
	newRoom(t, a.surface, room.Config{RoomID: "full", MaxPeers: new(0)})
	a.Notify(room.PeerDeleted{ID: "r", Peer: "removed", Identity: room.Identity{Subject: "eve"}, Revoked: 2_000_000, Requested: true})
	peer := func(text, last string) proto.Message {
		return &pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: text, LastPeerId: last}}}
	}
	revoked := tokenOfAna(claims{"sub": "eve", "iat": 1000})
	for _, c := range []struct {
		socket  string
		request proto.Message
		want    string
	}{
		{"peer", peer(testkit.JoinToken("another key", "r", "ana", nil), ""), "invalid token"},
		{"peer", peer(tokenOfAna(claims{"exp": 2}), ""), "expired token"},
		{"peer", peer(tokenOfAna(claims{"room": "none"}), ""), "room not found"},
		{"peer", peer(tokenOfAna(claims{"room": "full"}), ""), "room is full"},
		{"peer", peer(revoked, "timed out"), "peer not found"},
		{"peer", peer(revoked, "removed"), "Peer removed"},
		{
			"agent", &pb.AgentRequest{Content: &pb.AgentRequest_AuthRequest_{AuthRequest: &pb.AgentRequest_AuthRequest{Token: tokenOfAna(nil)}}},
			"invalid token: an agent needs the peer token of POST /room/{room_id}/peer",
		},
	} {
		ws, _, err := websocket.Dial(t.Context(), a.URL+"/socket/"+c.socket+"/websocket", nil)
		if err != nil {
			t.Fatal(err)
		}
		request, _ := proto.Marshal(c.request)
		a.want(ws.Write(t.Context(), websocket.MessageBinary, request), nil)
		_, _, err = ws.Read(t.Context())
		if closed, _ := errors.AsType[websocket.CloseError](err); closed.Code != websocket.StatusNormalClosure || closed.Reason != c.want {
			t.Errorf("%v, want %s", err, c.want)
		}
		_ = ws.CloseNow()
	}
	if len(a.peers()) > 0 {
		t.Errorf("refused tokens have added %+v", a.peers())
	}
}

func TestAPITakesOneAuthorizationHeader(t *testing.T) {
	r, w := httptest.NewRequest(http.MethodGet, "/room", nil), httptest.NewRecorder()
	r.Header["Authorization"] = []string{"Bearer token", "Bearer other"}
	if newTestAPI(nil).ServeHTTP(w, r); w.Code != http.StatusUnauthorized {
		t.Error(w.Code)
	}
}
