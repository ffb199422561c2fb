package mixed

// State files with all that a room stores, as each format has it.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// sampleTimeout is that of the rooms "peerless" and "away".
const sampleTimeout = 600 * time.Second

const sampleSecret = "a-secret-of-livekit-tokens-for-tests-only"

// stateSample is what the server that wrote a sample has responded.
type stateSample struct {
	Written                            time.Time
	Room, Meeting                      map[string]any
	Speaker                            spanlab.Account
	Invitation, StreamKey              string
	Session, RemovedUser, RemovedGuest string // tokens
}

// newSampleLab takes a state file, or nil.
func newSampleLab(t *testing.T, state []byte) (*modeLab, *spanlab.Node) {
	t.Helper()
	l := newModeLab(t, 1)
	n := l.Nodes[0]
	n.Env["FJ_JOIN_KEY"], n.Env["FJ_LIVEKIT_KEYS"], n.Env["FJ_COMPONENTS_USED"] = testkit.JoinKey, "key: "+sampleSecret, "file"
	if state != nil {
		giveState(t, n, state)
	}
	sources := filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "file_component_sources")
	audio, err := os.ReadFile(filepath.Join(testkit.Root(t), "internal/testkit/testpicture/sound.ogg"))
	if err := errors.Join(err, os.Mkdir(sources, 0o750), os.WriteFile(filepath.Join(sources, "music.ogg"), audio, 0o600)); err != nil {
		t.Fatal(err)
	}
	return l, n
}

func roomService(t *testing.T, n *spanlab.Node, method, request string) string {
	t.Helper()
	grants := fmt.Sprintf(`{"iss":"key","exp":%d,"video":{"roomList":true,"roomCreate":true}}`, time.Now().Unix()+600)
	status, body, err := n.As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants)).Do(http.MethodPost, "/twirp/livekit.RoomService/"+method, request)
	if err != nil || status != http.StatusOK {
		t.Fatalf("%s: %d %s %v", method, status, body, err)
	}
	return body
}

// lastingPart is the room "full" without what ends with a connection. Released spanning nodes sort its peers by id.
func lastingPart(n *spanlab.Node) (room map[string]any) {
	n.Request(http.MethodGet, "/room/full", "", &room)
	peers := map[string]any{}
	for _, p := range room["peers"].([]any) {
		peer := p.(map[string]any)
		for _, field := range []string{"status", "tracks", "node"} {
			delete(peer, field)
		}
		if peer["identity"] == "ben" { // its client sends none
			delete(peer, "metadata")
		}
		peers[peer["id"].(string)] = peer
	}
	for _, component := range room["components"].([]any) {
		delete(component.(map[string]any), "tracks")
	}
	return map[string]any{"config": room["config"], "components": room["components"], "peers": peers}
}

// fillSample leaves two clients connected.
func fillSample(l *modeLab, n *spanlab.Node) (s stateSample) {
	t, door := l.t, admissionLab{Cluster: l.Cluster, t: l.t, room: "full", entry: n}
	t.Helper()
	post := func(path, body string, into any) { t.Helper(); n.Request(http.MethodPost, "/room"+path, body, into) }
	post("", `{"roomId":"full","maxPeers":20,"videoCodec":"h264"}`, nil)
	post("", `{"roomId":"deleted","persistent":true}`, nil)
	n.Request(http.MethodDelete, "/room/deleted", "", nil)
	roomService(t, n, "CreateRoom", `{"name":"Café","metadata":"agenda","empty_timeout":86400}`)
	var made struct{ URL, StreamKey string }
	var encoder, listener, guest spanlab.Account
	post("/full/invitation", "", &made)
	post("/full/component", `{"type":"file","options":{"filePath":"music.ogg","loop":true}}`, nil)
	post("/full/peer", `{"type":"webrtc","identity":"encoder"}`, &encoder)
	post("/full/peer/"+encoder.Peer.ID+"/stream_key", "", &made)
	_, s.Invitation, _ = strings.Cut(made.URL, "#")
	s.StreamKey = made.StreamKey
	post("/full/peer", `{"type":"webrtc","identity":"ann","attributes":{"role":"host"},"options":{"metadata":{"from":"backend"}}}`, &s.Speaker)
	post("/full/peer", `{"type":"webrtc","options":{"subscribeMode":"manual","enableSimulcast":false}}`, &listener)
	post("/full/peer", `{"type":"webrtc","hidden":true}`, nil)
	post("/full/peer", `{"type":"agent"}`, nil)
	post("/full/peer/"+listener.Peer.ID+"/subscribe_peer?peer_id="+s.Speaker.Peer.ID, "", nil)
	n.Request(http.MethodPatch, "/room/full/peer/"+s.Speaker.Peer.ID, `{"permissions":{"publishVideo":false}}`, nil)

	if err := l.Rejoin(n, s.Speaker, spanlab.Audio("voice")).Say("updateEndpointMetadata", false, claims{"metadata": claims{"from": "client"}}); err != nil {
		t.Fatal(err)
	}
	roomShows(t, n, "full", `{"from":"client"}`)
	testkit.Within(t, spanlab.Limit, "the track is muted", func() bool {
		return n.Status(http.MethodPatch, "/room/full/peer/"+s.Speaker.Peer.ID+"/track/voice", `{"muted":true}`) < http.StatusBadRequest
	})
	s.Session = signed("full", "ben", claims{"exp": time.Now().Unix() + 30}).Token
	door.enters(n, s.Session, "phone")
	s.RemovedUser = signed("full", "eve", claims{"iat": time.Now().Unix() - 5, "exp": time.Now().Unix() + 3600}).Token
	n.Request(http.MethodPost, "/call/join", fmt.Sprintf(`{"invitation":%q}`, s.Invitation), &guest)
	s.RemovedGuest = guest.Token
	for _, token := range []string{s.RemovedUser, s.RemovedGuest} {
		p := l.Rejoin(n, spanlab.Account{Token: token})
		testkit.Within(t, spanlab.Limit, "the peer has joined", func() bool { return p.ID() != "" })
		n.Request(http.MethodDelete, "/room/full/peer/"+p.ID(), "", nil)
	}
	n.Request(http.MethodPatch, "/room/full/meeting", `{"locked":true,"joinMutedAbove":15}`, nil)

	post("", fmt.Sprintf(`{"roomId":"peerless","persistent":true,"peerlessPurgeTimeout":%.0f}`, sampleTimeout.Seconds()), nil)
	post("", fmt.Sprintf(`{"roomId":"away","persistent":true,"peerDisconnectedTimeout":%.0f}`, sampleTimeout.Seconds()), nil)
	n.AddPeer("away")
	n.Request(http.MethodGet, "/room/full/meeting", "", &s.Meeting)
	s.Written, s.Room = time.Now(), lastingPart(n)
	return s
}

// check takes the metadata that the speaker must show until it connects.
func (s stateSample) check(l *modeLab, n *spanlab.Node, metadata string) {
	t, door := l.t, admissionLab{Cluster: l.Cluster, t: l.t, room: "full", entry: n}
	t.Helper()
	l.nodeOf("full")
	want := strings.Replace(jsonText(s.Room), `{"from":"client"}`, `{"from":"`+metadata+`"}`, 1)
	if got := jsonText(lastingPart(n)); got != want {
		t.Errorf("the room:\n got %s\nwant %s", got, want)
	}
	var meeting map[string]any
	n.Request(http.MethodGet, "/room/full/meeting", "", &meeting)
	if away := jsonText(meeting["away"]); !containsAll(away, `"identity":"ann"`, `"identity":"ben"`) {
		t.Errorf("those who were in the call must have passes: %s", away)
	}
	delete(meeting, "away") // it depends on the time
	delete(s.Meeting, "away")
	if jsonText(meeting) != jsonText(s.Meeting) {
		t.Errorf("the meeting: %v, want %v", meeting, s.Meeting)
	}
	if rooms := roomService(t, n, "ListRooms", "{}"); !containsAll(rooms, "Café", "agenda") {
		t.Errorf("the attributes: %s", rooms)
	}
	if status := n.Status(http.MethodGet, "/room/deleted", ""); status == http.StatusOK {
		t.Error("the deleted room is back")
	}
	n.Request(http.MethodPatch, "/room/full/meeting", `{"locked":false}`, nil)
	n.Request(http.MethodPost, "/call/info", fmt.Sprintf(`{"invitation":%q}`, s.Invitation), nil)
	door.offers(n, s.StreamKey, http.StatusCreated)
	door.enters(n, s.Session, "phone")
	for _, token := range []string{s.RemovedUser, s.RemovedGuest} {
		door.refuses(token, "", "")
	}
	listener := l.Join(n, "full")
	l.Rejoin(n, s.Speaker, spanlab.Audio("voice"))
	testkit.Within(t, spanlab.Limit, "the speaker publishes", func() bool {
		_, body, _ := n.Do(http.MethodGet, "/room/full", "")
		return strings.Contains(body, `"id":"voice"`)
	})
	testkit.During(t, time.Second, "the track is still muted", func() bool { return listener.Received("voice").Packets == 0 })
	n.Request(http.MethodPatch, "/room/full/peer/"+s.Speaker.Peer.ID+"/track/voice", `{"muted":false}`, nil)
	listener.Sees("voice")
}

// Simulated time begins when the sample was written, so its tokens and timers never grow old.
func TestStateSamplesOpenWhole(t *testing.T) {
	const downtime = 40 * time.Second // the token of the session has expired
	for _, sample := range []struct {
		folder, metadata string
		timersContinue   bool
	}{
		{"state-1/full-standalone", "client", true},
		{"state-1/full-spanning", "backend", false},
		{"state-2/full-standalone", "backend", true},
		{"state-2/full-spanning", "backend", true},
		{"state-3/full-standalone", "backend", true},
		{"state-3/full-spanning", "backend", true},
	} {
		folder := filepath.Join(testkit.Root(t), "testdata", "formats", sample.folder)
		file, _ := os.ReadFile(filepath.Join(folder, "backup.db"))
		responses, _ := os.ReadFile(filepath.Join(folder, "responses.json"))
		var s stateSample
		if err := json.Unmarshal(responses, &s); err != nil || len(file) == 0 {
			t.Fatalf("%s: %v", folder, err)
		}
		for _, mode := range append(clusterModes(), standalone) {
			t.Run(sample.folder+" in "+mode, func(t *testing.T) {
				simlab.SimulateFrom(t, s.Written.Add(downtime), func(t *testing.T) {
					l, n := newSampleLab(t, file)
					l.start(mode, n)
					s.check(l, n, sample.metadata)
					if mode == standalone || mode == "spanning" { // the other modes have the timers of the first
						s.checkTimers(l, mode, sample.timersContinue)
					}
				})
			})
		}
	}
}

// checkTimers restarts the node shortly before the timeouts are due. Released spanning nodes stored no times for them.
func (s stateSample) checkTimers(l *modeLab, mode string, due bool) {
	const margin = 3 * time.Second
	t, n := l.t, l.Nodes[0]
	t.Helper()
	n.Request(http.MethodDelete, "/room/full", "", nil) // its file would play meanwhile
	n.Terminate()
	time.Sleep(time.Until(s.Written.Add(sampleTimeout - margin)))
	l.start(mode, n)
	for _, want := range []bool{false, due} {
		room, peer := n.Status(http.MethodGet, "/room/peerless", "") == http.StatusNotFound, len(n.Seats("away")) == 0
		if room != want || peer != want {
			t.Fatalf("after %s, the room has ended: %t, and the peer: %t", time.Since(s.Written), room, peer)
		}
		time.Sleep(2 * margin)
	}
}
