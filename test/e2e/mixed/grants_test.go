package mixed

// A token never gives more than the backend's later decision, and a token that asks for no more is admitted.

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	grantsSecret = "0123456789abcdef0123456789abcdef"
	// peerGone is longer than a LiveKit room keeps a peer, and tombstoneGone than it keeps an ordinary tombstone.
	peerGone      = 34 * time.Second
	tombstoneGone = 100 * time.Second
)

// grantsLab has the room "r", which a join creates. The backend and the clients use different nodes.
type grantsLab struct {
	*layoutLab
	backend, entry *spanlab.Node
	room           string
	ahead          time.Duration // the backend's clock
}

func inGrantsLabs(t *testing.T, test func(*testing.T, *grantsLab)) {
	t.Helper()
	for _, l := range []layout{{"plain", "off", 1}, {"transparent", "transparent", 2}, {"spanning", "spanning", 2}} {
		simlab.Subtest(t, l.name, func(t *testing.T) {
			c := startSigningWith(t, l.nodes, l.routing, func(n *spanlab.Node) {
				n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_LIVEKIT_KEYS"] = t.TempDir(), "key: "+grantsSecret
				n.Env["FJ_DIST_NODES"] = strings.Join(strings.Fields(n.Env["FJ_DIST_NODES"])[:l.nodes], " ")
				n.Env["FJ_RESTART_IN_PLACE"] = "false" // a stop is one of the endings of a peer
				delete(n.Env, "FJ_PEER_HOST")
			})
			test(t, &grantsLab{layoutLab: &layoutLab{Cluster: c, layout: l, t: t, routes: seed.Rand(t)}, room: "r", backend: c.Nodes[0], entry: c.Nodes[l.nodes-1]})
		})
	}
}

// token is a LiveKit token. Its grants begin with a comma. The room outlasts its last peer by two minutes.
func (l *grantsLab) token(identity, grants string) string {
	return testkit.SignJWT(grantsSecret, `{"alg":"HS256"}`, fmt.Sprintf(
		`{"iss":"key","sub":%q,"nbf":%d,"exp":4e9,"roomConfig":{"departureTimeout":120},"video":{"roomJoin":true,"room":%q%s}}`,
		identity, time.Now().Add(l.ahead).Unix(), l.room, grants))
}

func (l *grantsLab) fetch(n *spanlab.Node, path, token, body string) (int, string) {
	l.t.Helper()
	request, err := http.NewRequestWithContext(l.t.Context(), http.MethodPost, "http://"+n.Address+path, strings.NewReader(body))
	if err != nil {
		l.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	response, err := n.Client().Do(request)
	if err != nil {
		l.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

// call is a method of RoomService about ana.
func (l *grantsLab) call(method, fields string) {
	l.t.Helper()
	if status, text := l.fetch(l.backend, "/twirp/livekit.RoomService/"+method, l.token("backend", `,"roomAdmin":true`), `{"room":"`+l.room+`","identity":"ana"`+fields+`}`); status != http.StatusOK {
		l.t.Fatalf("%s: %d %s", method, status, text)
	}
}

func (l *grantsLab) permit(permission string) {
	l.t.Helper()
	l.call("UpdateParticipant", `,"permission":{"canSubscribe":true`+permission+`}`)
}

func (l *grantsLab) rest(method, path, body string) {
	l.t.Helper()
	if r := l.ask(l.backend, method, "/room/r"+path, body); !r.ok() {
		l.t.Fatalf("%s %s: %+v", method, path, r)
	}
}

type listedPeer struct {
	ID, Identity string
	Tracks       []struct{ ID, MutedBy string }
}

func (l *grantsLab) ana() listedPeer {
	l.t.Helper()
	var r struct{ Peers []listedPeer }
	l.ask(l.backend, http.MethodGet, "/room/r", "").into(&r)
	for _, p := range r.Peers {
		if p.Identity == "ana" {
			return p
		}
	}
	return listedPeer{}
}

type grantsClient struct {
	rtcSocket
	may     *lkpb.ParticipantPermission
	refresh string
}

// join returns 2 s later, so that the token is older than what follows.
func (l *grantsLab) join(token string) grantsClient {
	l.t.Helper()
	c := grantsClient{rtcSocket: dialRTC(l.t, l.entry, token+"&auto_subscribe=1")}
	c.may = c.await("join").GetJoin().GetParticipant().GetPermission()
	c.refresh = c.await("refresh_token").GetRefreshToken()
	time.Sleep(2 * time.Second)
	return c
}

func (l *grantsLab) refuses(token string) {
	l.t.Helper()
	for _, n := range l.Nodes {
		ws, response, err := websocket.Dial(l.t.Context(), "ws://"+n.Address+"/rtc?access_token="+token, &websocket.DialOptions{HTTPClient: n.Client()})
		if err == nil {
			_ = ws.CloseNow()
		}
		if validated, _ := l.fetch(n, "/rtc/validate", token, ""); response == nil || response.StatusCode != http.StatusUnauthorized || validated != http.StatusUnauthorized {
			l.t.Fatalf("%s does not refuse the token: %v, and validate has %d", n.Name, err, validated)
		}
	}
}

// endings are the ways in which a peer is gone after its client has left.
func endings() map[string]func(*grantsLab) {
	restart := func(signal syscall.Signal) func(*grantsLab) {
		return func(l *grantsLab) {
			l.restartAll(signal, 30*time.Second)
			time.Sleep(10 * time.Second)
			awaitSigning(l.t, l.Cluster, l.routing)
		}
	}
	return map[string]func(*grantsLab){
		"peer timeout": func(*grantsLab) { time.Sleep(tombstoneGone) },
		"room timeout": func(l *grantsLab) {
			time.Sleep(200 * time.Second)
			if status := l.backend.Status(http.MethodGet, "/room/r", ""); status != http.StatusNotFound {
				l.t.Fatalf("the room has not ended: %d", status)
			}
		},
		"SIGTERM": restart(syscall.SIGTERM), "SIGKILL": restart(syscall.SIGKILL),
	}
}

func (c grantsClient) say(format string, args ...any) {
	c.t.Helper()
	var r lkpb.SignalRequest
	if err := prototext.Unmarshal(fmt.Appendf(nil, format, args...), &r); err != nil {
		c.t.Fatal(err)
	}
	message, _ := proto.Marshal(&r)
	if err := c.ws.Write(c.t.Context(), websocket.MessageBinary, message); err != nil {
		c.t.Fatal(err)
	}
}

func (c grantsClient) leave() {
	c.say("leave {}")
	_ = c.ws.Close(websocket.StatusNormalClosure, "")
}

// first skips messages up to one that matches.
func (c grantsClient) first(matches func(*lkpb.SignalResponse) bool) *lkpb.SignalResponse {
	c.t.Helper()
	for {
		if r := c.await(""); matches(r) {
			return r
		}
	}
}

// publishes reports whether the server accepts a track.
func (c grantsClient) publishes(source string) bool {
	c.t.Helper()
	kind := map[bool]string{false: "VIDEO", true: "AUDIO"}[source == "MICROPHONE" || source == "SCREEN_SHARE_AUDIO"]
	c.say("add_track {cid: %q type: %s source: %s}", source, kind, source)
	return c.first(func(r *lkpb.SignalResponse) bool {
		return r.GetTrackPublished() != nil || r.GetRequestResponse() != nil
	}).GetTrackPublished() != nil
}

func (c grantsClient) renames() bool {
	c.t.Helper()
	c.say(`update_metadata {name: "x" request_id: 1}`)
	return c.await("request_response").GetRequestResponse().GetReason() == lkpb.RequestResponse_OK
}

const (
	allFurther      = `,"canUpdateOwnMetadata":true,"canSubscribeMetrics":true,"canManageAgentSession":true,"recorder":true,"agent":true`
	mayPublish      = `,"canPublish":true,"canPublishData":true`
	noMicrophone    = mayPublish + `,"canPublishSources":["CAMERA","SCREEN_SHARE","SCREEN_SHARE_AUDIO"]`
	otherSourcesJWT = `,"canPublishSources":["camera","screen_share"]`
)

func TestOnlyATokenMakesAnAgent(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		l.join(l.token("ana", ""))
		l.permit(`,"agent":true,"canSubscribeMetrics":true`)

		_, text := l.fetch(l.backend, "/twirp/livekit.RoomService/GetParticipant", l.token("backend", `,"roomAdmin":true`), `{"room":"r","identity":"ana"}`)
		if !containsAll(strings.ReplaceAll(text, " ", ""), `"agent":false`, `"can_subscribe_metrics":true`) {
			t.Error(text)
		}
	})
}

// UpdateParticipant cannot withdraw the grant agent.
func TestReloadRestoresNoWithdrawnGrant(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		token := l.token("ana", allFurther)
		first := l.join(token)
		sources := []string{"MICROPHONE", "CAMERA", "SCREEN_SHARE", "SCREEN_SHARE_AUDIO"}
		for i, withdrawn := range sources {
			others := append(append([]string{}, sources[:i]...), sources[i+1:]...)
			l.permit(mayPublish + `,"canPublishSources":["` + strings.Join(others, `","`) + `"]`)
			// The first refresh token is as new as one that was signed while the withdrawal was in flight.
			for _, token := range []string{first.refresh, token} {
				c := l.join(token)
				if c.publishes(withdrawn) || !c.publishes(others[0]) || c.renames() {
					t.Errorf("without %s: %v", withdrawn, c.may)
				}
				if may := c.may; may.GetRecorder() || !may.GetAgent() || may.GetCanSubscribeMetrics() || may.GetCanManageAgentSession() {
					t.Errorf("it has %v", may)
				}
			}
		}
		l.permit(mayPublish + `,"canUpdateMetadata":true`)
		if c := l.join(token); !c.publishes("SCREEN_SHARE_AUDIO") || !c.renames() || c.may.GetRecorder() {
			t.Errorf("after the backend has restored the grants: %v", c.may)
		}
		l.permit("")
		time.Sleep(time.Second)
		if c := l.join(l.token("ana", allFurther)); !c.publishes("MICROPHONE") || !c.renames() {
			t.Errorf("with a later token: %v", c.may)
		}
	})
}

func TestOlderTokenGetsNoMoreThanItAsksFor(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		full, viewer := l.token("ana", ""), l.token("ana", `,"canPublish":false,"canPublishData":false`)
		l.join(full)
		l.permit(noMicrophone)
		if c := l.join(viewer); c.publishes("CAMERA") || c.may.GetCanPublishData() {
			t.Errorf("the viewer's token: %v", c.may)
		}
		if c := l.join(full); !c.publishes("CAMERA") || c.publishes("MICROPHONE") || !c.may.GetCanPublishData() {
			t.Errorf("the full token: %v", c.may)
		}
	})
}

func TestMissingRoomHasOneMessageInLiveKitsAPI(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		for _, method := range []string{"DeleteRoom", "UpdateRoomMetadata"} {
			_, text := l.fetch(l.backend, "/twirp/livekit.RoomService/"+method, l.token("backend", `,"roomAdmin":true,"roomCreate":true`), `{"room":"r"}`)
			if text != `{"code":"not_found","msg":"room does not exist"}` {
				t.Errorf("%s: %s", method, text)
			}
		}
	})
}

func TestReloadDoesNotHideARevealedParticipant(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		token := l.token("ana", `,"hidden":true`)
		l.join(token)
		l.permit(mayPublish)
		c := l.join(token)
		if c.may.GetHidden() || !c.publishes("MICROPHONE") {
			t.Errorf("after a reload: %v", c.may)
		}
		c.leave()
		time.Sleep(tombstoneGone)
		if c = l.join(token); c.may.GetHidden() || !c.publishes("CAMERA") {
			t.Errorf("as a new peer: %v", c.may)
		}
		l.permit(noMicrophone)
		c.leave()
		time.Sleep(tombstoneGone)
		if c = l.join(token); c.publishes("MICROPHONE") || !c.publishes("CAMERA") {
			t.Errorf("as a new peer without a microphone: %v", c.may)
		}
		if c = l.join(l.token("ana", `,"hidden":true`)); !c.may.GetHidden() {
			t.Errorf("with a later token: %v", c.may)
		}
	})
}

func TestFormerRecorderLosesRestrictedTracks(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		ben := l.join(l.token("ben", ""))
		ben.say(`subscription_permission {}`)
		ben.publishes("MICROPHONE")
		ben.say(`offer {type: "offer" sdp: %q}`, whipOffer)
		ben.await("answer")
		time.Sleep(time.Second)
		token := l.token("ana", `,"recorder":true`)
		offered := func(c grantsClient) bool { return strings.Contains(c.await("offer").GetOffer().GetSdp(), "TR_") }
		ana := l.join(token)
		if !offered(ana) {
			t.Fatal("a recorder is not offered the track")
		}
		l.permit("")
		if update := ana.await("subscription_permission_update").GetSubscriptionPermissionUpdate(); update.GetAllowed() {
			t.Error(update)
		}
		if offered(l.join(token)) {
			t.Error("the track is offered after a reload")
		}
	})
}

func TestWithdrawalOutlastsItsPeer(t *testing.T) {
	for name, end := range endings() {
		t.Run(name, func(t *testing.T) {
			inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
				token, modest, unused := l.token("ana", ""), l.token("ana", otherSourcesJWT), l.token("ana", otherSourcesJWT+`,"recorder":true`)
				c := l.join(token)
				l.permit("")
				l.permit(noMicrophone)
				stale := c.refresh
				c.refresh = c.first(func(r *lkpb.SignalResponse) bool { return r.GetRefreshToken() != "" }).GetRefreshToken()
				if name != "SIGKILL" {
					c.leave()
				}
				end(l)
				l.refuses(token)
				l.refuses(stale)
				l.refuses(unused)
				if status := l.backend.Status(http.MethodGet, "/room/r", ""); name != "peer timeout" && status != http.StatusNotFound {
					t.Errorf("a refused token has created the room: %d", status)
				}
				l.join(l.token("ben", ""))
				l.refuses(token)
				if c = l.join(c.refresh); c.publishes("MICROPHONE") {
					t.Errorf("with a refresh token: %v", c.may)
				}
				if c = l.join(modest); !c.publishes("CAMERA") {
					t.Errorf("with a token that asks for no more: %v", c.may)
				}
				l.permit(mayPublish)
				if c = l.join(token); !c.publishes("MICROPHONE") {
					t.Errorf("after the backend has restored the grant: %v", c.may)
				}
			})
		})
	}
}

// A single server brings the peer back, with what the backend has withdrawn.
func TestWithdrawalOutlastsARestartInPlace(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		for _, n := range l.Nodes {
			delete(n.Env, "FJ_RESTART_IN_PLACE")
		}
		restart := endings()["SIGTERM"]
		restart(l)

		token := l.token("ana", "")
		l.join(token)
		l.permit(noMicrophone)
		restart(l)

		hasEnded := len(l.Nodes) > 1 && l.backend.Status(http.MethodGet, "/room/r", "") == http.StatusNotFound
		if hasEnded {
			l.refuses(token)
		} else if c := l.join(token); c.publishes("MICROPHONE") || !c.publishes("CAMERA") {
			t.Errorf("after the restart: %v", c.may)
		}
	})
}

func TestDemotedViewerReturns(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		token := l.token("ana", `,"canPublish":false`)
		c := l.join(token)
		l.permit(mayPublish)
		l.permit("")
		c.leave()
		time.Sleep(peerGone)
		if c = l.join(token); c.publishes("MICROPHONE") {
			t.Error(c.may)
		}
		l.permit(mayPublish)
		l.permit("")
		l.call("RemoveParticipant", "")
		l.refuses(token)
	})
}

func TestJoinTokenYieldsToALaterWithdrawal(t *testing.T) {
	for name, end := range endings() {
		t.Run(name, func(t *testing.T) {
			inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
				create := claims{"peerDisconnectedTimeout": 30, "peerlessPurgeTimeout": 120}
				token := signed("r", "ana", claims{"create": create})
				modest := signed("r", "ana", claims{"create": create, "permissions": claims{"publishAudio": false}})
				ana := l.connect(layoutVisit{Token: token.Token, URL: l.entry.Address})
				testkit.Within(t, spanlab.Limit, "ana joins", ana.inCall)
				time.Sleep(time.Second)
				for _, permissions := range []string{`{"publishVideo":false}`, `{"publishAudio":false}`, `{"publishVideo":true}`} {
					l.rest(http.MethodPatch, "/peer/"+l.ana().ID, `{"permissions":`+permissions+`}`)
				}
				if name != "SIGKILL" {
					ana.leave()
				}
				end(l)
				refusedAs(t, l.Cluster, token, "peer not found")
				if l.routing == "transparent" { // WHIP would be redirected
					testkit.Within(t, spanlab.Limit, "a token that asks for no more is admitted", l.connect(layoutVisit{Account: modest}).inCall)
					return
				}
				whip := admissionLab{Cluster: l.Cluster, t: t, room: "r"}
				whip.offers(l.entry, token.Token, http.StatusUnauthorized)
				whip.offers(l.entry, modest.Token, http.StatusCreated)
			})
		})
	}
}

func TestMutesOutlastTheirPeer(t *testing.T) {
	for name, mute := range map[string]func(*grantsLab){
		"track": func(l *grantsLab) {
			l.rest(http.MethodPatch, "/peer/"+l.ana().ID+"/track/"+l.ana().Tracks[0].ID, `{"muted":true}`)
		},
		"all": func(l *grantsLab) { l.rest(http.MethodPost, "/mute_all", "{}") },
	} {
		t.Run(name, func(t *testing.T) {
			inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
				token := l.token("ana", "")
				speak := func(wantMutedBy string) grantsClient {
					t.Helper()
					c := l.join(token)
					c.publishes("MICROPHONE")
					c.say(`offer {type: "offer" sdp: %q}`, whipOffer)
					testkit.Within(t, spanlab.Limit, "the track is published", func() bool { return len(l.ana().Tracks) == 1 })
					if got := l.ana().Tracks[0].MutedBy; got != wantMutedBy {
						t.Fatalf("muted by %q, want %q", got, wantMutedBy)
					}
					return c
				}
				c := speak("")
				mute(l)
				l.rest(http.MethodPatch, "/meeting", `{"locked":true}`)
				for _, away := range []time.Duration{peerGone, tombstoneGone} {
					c.leave()
					time.Sleep(away)
					c = speak("server")
				}
				if name == "track" {
					l.rest(http.MethodPatch, "/peer/"+l.ana().ID+"/track/"+l.ana().Tracks[0].ID, `{"muted":false}`)
				}
				c.leave()
				time.Sleep(tombstoneGone)
				l.rest(http.MethodPost, "/unmute_all", "{}")
				speak("")
			})
		})
	}
}

func TestDecisionsAllowForTheBackendsClock(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		l.ahead = 5 * time.Second
		token := l.token("ana", "")
		l.join(token)
		l.permit(noMicrophone)
		if c := l.join(token); c.publishes("MICROPHONE") {
			t.Errorf("after a withdrawal: %v", c.may)
		}
		l.call("RemoveParticipant", "")
		l.refuses(token)
		time.Sleep(time.Second)
		if c := l.join(l.join(l.token("ana", "")).refresh); !c.publishes("MICROPHONE") {
			t.Errorf("with the refresh token of a later token: %v", c.may)
		}
	})
}
