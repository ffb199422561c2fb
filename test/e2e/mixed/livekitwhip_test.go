package mixed

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// encoderToken joins the room talk. The further grants and claims are JSON members that begin with a comma.
func encoderToken(identity, grants, more string) string {
	return testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`,
		fmt.Sprintf(`{"iss":"key","sub":%q,"exp":%d,"video":{"roomJoin":true,"room":"talk"%s}%s}`, identity, time.Now().Unix()+600, grants, more))
}

// sendWHIP checks the status of a response, and that its body has a text.
func (l *serviceLab) sendWHIP(n *spanlab.Node, token string, r apiRequest, want int, text string) http.Header {
	l.t.Helper()
	contentType := "application/sdp"
	if r.method == http.MethodPatch {
		contentType = "application/trickle-ice-sdpfrag"
	}

	response, body, err := sfupeer.WHIP{Token: token, HTTP: n.Client()}.Do(r.method, n.API+r.path, contentType, r.body)
	if err != nil {
		l.t.Fatal(err)
	}
	if response.StatusCode != want || !strings.Contains(body, text) {
		l.t.Fatalf("%s %s: %d %.300s, want %d with %q", r.method, r.path, response.StatusCode, body, want, text)
	}
	return response.Header
}

func liveKitOffer() apiRequest { return apiRequest{http.MethodPost, "/whip/v1", whipOffer} }

func TestLiveKitWHIPRefusals(t *testing.T) {
	withServices(t, 1, standalone, map[string]string{"FJ_LIVEKIT_AUTO_CREATE": "false"}, func(t *testing.T, l *serviceLab) {
		n, creates := l.Nodes[0], `,"roomCreate":true`
		valid := encoderToken("studio", creates, "")
		for _, c := range []struct {
			token, text string
			status      int
		}{
			{testkit.SignJWT("another secret", `{"alg":"HS256"}`, `{"video":{}}`), "FJ_LIVEKIT_KEYS", 401},
			{encoderToken("studio", creates, `,"exp":1000`), "expired", 401},
			{encoderToken("studio", creates+`,"roomJoin":false`, ""), "roomJoin", 401},
			{encoderToken("", creates, ""), "identity", 400},
			{encoderToken("studio", creates, `,"roomConfig":{"maxParticipants":"many"}`), "roomConfig", 400},
			{encoderToken("studio", creates+`,"canPublish":false`, ""), "grant canPublish", 403},
			{encoderToken("studio", creates+`,"canPublishSources":["camera","screen_share_audio"]`, ""), "lack microphone", 403},
			{encoderToken("studio", creates+`,"hidden":true`, ""), "hidden", 403},
			{encoderToken("studio", "", ""), "room does not exist", 404},
		} {
			l.sendWHIP(n, c.token, liveKitOffer(), c.status, c.text)
		}
		l.sendWHIP(n, valid, apiRequest{http.MethodPost, "/whip/v1", "v=0"}, http.StatusBadRequest, "Invalid offer")
		l.sendWHIP(n, valid, apiRequest{http.MethodPost, "/whep/v1", whipOffer}, http.StatusUnauthorized, "")
		l.sendWHIP(n, valid, apiRequest{http.MethodPost, "/whip/talk", whipOffer}, http.StatusUnauthorized, "")
		l.sendWHIP(n, valid, apiRequest{http.MethodPost, "/whip/v1/PA_x", whipOffer}, http.StatusMethodNotAllowed, "")
		l.sendWHIP(n, valid, apiRequest{http.MethodDelete, "/whip/v1", ""}, http.StatusMethodNotAllowed, "")
		l.sendWHIP(n, valid, apiRequest{http.MethodGet, "/whip/v1", ""}, http.StatusNoContent, "")
		l.expect(n.As(valid), apiRequest{http.MethodPost, "/whip/v1", "{}"}, http.StatusBadRequest, "application/sdp")

		mixed := signed("v1", "ben", claims{"video": claims{"room": "talk", "roomJoin": true}}).Token
		l.sendWHIP(n, mixed, liveKitOffer(), http.StatusUnauthorized, "invalid token")
		l.twirp(n, "RoomService/ListRooms", `{}`, http.StatusOK, "!talk")

		first := encoderToken("studio", creates+`,"canPublishSources":["microphone"]`, `,"roomConfig":{"maxParticipants":1}`)
		session := l.sendWHIP(n, first, liveKitOffer(), http.StatusCreated, "a=recvonly").Get("Location")
		l.sendWHIP(n, encoderToken("second", "", ""), liveKitOffer(), http.StatusServiceUnavailable, "room is full")
		l.sendWHIP(n, encoderToken("second", "", ""), apiRequest{http.MethodDelete, session, ""}, http.StatusNotFound, "participant")
		l.sendWHIP(n, encoderToken("studio", `,"canPublish":false`, ""), liveKitOffer(), http.StatusForbidden, "")
		l.twirp(n, "RoomService/ListParticipants", `{"room":"talk"}`, http.StatusOK, strings.TrimPrefix(session, "/whip/v1/"))
		mover := testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, `{"iss":"key","exp":4e9,"video":{"roomAdmin":true,"room":"talk","destinationRoom":"other"}}`)
		move := liveKitRequest("RoomService/MoveParticipant", `{"room":"talk","identity":"studio","destinationRoom":"other"}`)
		l.expect(n.As(mover), move, http.StatusNotImplemented, "moves only")

		dated := encoderToken("studio", "", fmt.Sprintf(`,"iat":%d`, time.Now().Unix()-5))
		l.twirp(n, "RoomService/RemoveParticipant", `{"room":"talk","identity":"studio"}`, http.StatusOK)
		l.sendWHIP(n, dated, liveKitOffer(), http.StatusUnauthorized, "")
		if strings.Contains(n.Log(), valid) || !strings.Contains(n.Log(), "lack microphone") {
			t.Errorf("the log has a token, or lacks a cause: %s", n.Log())
		}
	})
}

// Each request goes to another node than the one before.
func TestLiveKitWHIPSession(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "off": 2, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			withServices(t, nodes, mode, nil, func(t *testing.T, l *serviceLab) {
				a, b := l.Nodes[0], l.Nodes[nodes-1]
				token := encoderToken("studio", "", `,"name":"Studio","metadata":"live","attributes":{"role":"stage"}`)
				// Go's client drops the header Authorization in a redirect to another host.
				with := func(r apiRequest) apiRequest { r.path += "?access_token=" + token; return r }
				lists := func(what string, holds func(string) bool) {
					testkit.Within(t, spanlab.Limit, what, func() bool {
						return holds(l.twirp(a, "RoomService/ListParticipants", `{"room":"talk"}`, http.StatusOK))
					})
				}
				publish := func(n *spanlab.Node) string {
					h := l.sendWHIP(n, token, with(liveKitOffer()), http.StatusCreated, "a=recvonly")
					if !regexp.MustCompile(`^/whip/v1/PA_\w+$`).MatchString(h.Get("Location")) || h.Get("ETag") == "" ||
						h.Get("Access-Control-Allow-Origin") != "*" || !strings.Contains(h.Get("Access-Control-Expose-Headers"), "Location") {
						t.Fatalf("the headers are %v", h)
					}
					lists("the participant has its track", func(text string) bool {
						return strings.Contains(text, strings.TrimPrefix(h.Get("Location"), "/whip/v1/")) && strings.Count(text, "synthesized-microphone") == 1
					})
					return h.Get("Location")
				}

				replaced := publish(a)
				l.twirp(b, "RoomService/GetParticipant", `{"room":"talk","identity":"studio"}`, http.StatusOK, `"Studio"`, `"live"`, `"stage"`, "STANDARD")
				session := publish(b)
				l.sendWHIP(a, token, with(apiRequest{http.MethodDelete, replaced, ""}), http.StatusNotFound, "")
				for _, n := range l.Nodes {
					l.sendWHIP(n, token, with(apiRequest{http.MethodPatch, session, "a=ice-ufrag:user\r\n"}), http.StatusNoContent, "")
				}
				l.sendWHIP(b, token, with(apiRequest{http.MethodPatch, session, "a=ice-ufrag:next\r\na=ice-pwd:9876543210987654321098\r\n"}), http.StatusOK, "a=ice-pwd:")

				l.sendWHIP(a, token, with(apiRequest{http.MethodDelete, session, ""}), http.StatusOK, "")
				lists("the participant has left", func(text string) bool { return !strings.Contains(text, "studio") })
				l.sendWHIP(b, token, with(apiRequest{http.MethodDelete, session, ""}), http.StatusNotFound, "")
			})
		})
	}
}

func TestRoomNamedV1KeepsItsTokens(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		n.MustPostRoom(t, `{"roomId":"v1"}`)
		for _, token := range []string{
			n.AddPeer("v1").Token,
			signed("v1", "ana", nil).Token,
		} {
			session := l.sendWHIP(n, token, liveKitOffer(), http.StatusCreated, "").Get("Location")
			if strings.Count(session, "/") != 4 {
				t.Errorf("the session is %s", session)
			}
			l.sendWHIP(n, token, apiRequest{http.MethodDelete, session, ""}, http.StatusOK, "")
		}
		l.twirp(n, "RoomService/ListRooms", `{}`, http.StatusOK, "!talk")
	})
}

// Every way to create a room takes the defaults.
func TestLiveKitRoomDefaults(t *testing.T) {
	env := map[string]string{"FJ_LIVEKIT_MAX_PARTICIPANTS": "7", "FJ_LIVEKIT_EMPTY_TIMEOUT": "1m"}
	withServices(t, 1, standalone, env, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		expect := func(participants, timeout int) {
			t.Helper()
			type info struct {
				Participants int `json:"max_participants"`
				Timeout      int `json:"empty_timeout"`
			}
			got := decodeResponse[struct{ Rooms []info }](t, l.twirp(n, "RoomService/ListRooms", `{}`, http.StatusOK)).Rooms
			if len(got) != 1 || got[0] != (info{participants, timeout}) {
				t.Errorf("the rooms are %+v, want %d participants and %d s", got, participants, timeout)
			}
			l.twirp(n, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
			time.Sleep(2 * time.Second) // tokens from the second of the deletion may be refused
		}

		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk","maxParticipants":9}`, http.StatusOK)
		expect(9, 60)
		l.sendWHIP(n, encoderToken("a", "", `,"roomConfig":{"emptyTimeout":5}`), liveKitOffer(), http.StatusCreated, "")
		expect(7, 5)
		l.whip("an ingress", n, apiRequest{http.MethodPost, "/whip/talk", whipOffer}, l.createIngress(n, "WHIP").Key, http.StatusCreated)
		expect(7, 60)
		l.twirp(n, "AgentDispatchService/CreateDispatch", `{"room":"talk","agentName":"bot"}`, http.StatusOK)
		expect(7, 60)

		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		time.Sleep(55 * time.Second)
		l.twirp(n, "RoomService/ListRooms", `{}`, http.StatusOK, "talk")
		time.Sleep(10 * time.Second)
		l.twirp(n, "RoomService/ListRooms", `{}`, http.StatusOK, "!talk")
	})
}
