//go:build e2e

package mixed

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// routes are all requests about a room: ROOM, PEER and COMPONENT stand for its
// id and those of a peer and a component.
func routes() []struct{ method, path, body string } {
	return []struct{ method, path, body string }{
		{"GET", "/room/ROOM", ""},
		{"GET", "/room/ROOM-none", ""},
		{"POST", "/room/ROOM/peer", `{"type":"webrtc","options":{"enableSimulcast":"x"}}`},
		{"POST", "/room/ROOM/peer", `{"type":"sip","options":{}}`},
		{"DELETE", "/room/ROOM/peer/none", ""},
		{"POST", "/room/ROOM/component", `{"type":"hls","options":{}}`},
		{"POST", "/room/ROOM/component", `{"type":"rtsp","options":{"sourceUri":"rtsp://127.0.0.1:1/x"}}`},
		{"POST", "/room/ROOM/component", `{"type":"none"}`},
		{"DELETE", "/room/ROOM/component/COMPONENT", ""},
		{"POST", "/room/ROOM/component/COMPONENT/subscribe", `{"origins":["PEER"]}`},
		{"POST", "/room/ROOM/component/COMPONENT/subscribe", `{"origins":5}`},
		{"POST", "/sip/ROOM/COMPONENT/call", `{"phoneNumber":"123"}`},
		{"DELETE", "/sip/ROOM/COMPONENT/call", ""},
		{"DELETE", "/room/ROOM/peer/PEER", ""},
		{"DELETE", "/room/ROOM/peer/PEER", ""},
		{"DELETE", "/room/ROOM", ""},
		{"DELETE", "/room/ROOM", ""},
	}
}

// With FJ_ROOM_ROUTING=transparent, and with main's request routing, every REST
// route answers on another node what it answers on the owner; peers get the
// owner's address and a token that it accepts; files are redirected to.
func TestEveryRouteOnEveryNode(t *testing.T) {
	t.Parallel()
	for variable, value := range map[string]string{"FJ_ROOM_ROUTING": "transparent", "FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED": "true"} {
		realSubtest(t, variable, func(t *testing.T) {
			w := newWorld(t)
			nodes := w.fjords([]string{"f1@localhost", "f2@localhost"}, variable, value, "FJ_SECRET_KEY_BASE", sharedKey, "FJ_COMPONENTS_USED", "hls rtsp sip", "FJ_SIP_IP", "127.0.0.1")
			testkit.WaitMesh(t, 3*time.Second, nodes...)
			members(t, 3*time.Second, 2, nodes...)
			asked, owner := nodes[0], nodes[1]
			mine := roomOn(t, asked, "f2:1")
			theirs := roomOn(t, owner, "f2:1") // for the owner's own answers
			for _, f := range nodes {
				if ids := roomIDs(f); !slices.Contains(ids, mine) || !slices.Contains(ids, theirs) {
					t.Errorf("%s lists %q", f.Name, ids)
				}
			}
			here, there := addPeer(t, asked, mine), addPeer(t, owner, theirs)
			if here.url != there.url || !strings.HasPrefix(here.url, "f2:1/") {
				t.Errorf("peers are sent to %q, those of the owner to %q", here.url, there.url)
			}
			if err := enter(t, owner, here.token); err != nil {
				t.Errorf("the owner refuses the other node's token: %v", err)
			}
			redirects(t, asked, mine, "f2:1")
			if variable == "FJ_ROOM_ROUTING" {
				idsOfClients(t, nodes)
			}
			for _, r := range routes() {
				got := asks(t, asked, r.method, r.path, r.body, mine, here.peer)
				want := asks(t, owner, r.method, r.path, r.body, theirs, there.peer)
				got.body = strings.ReplaceAll(strings.ReplaceAll(got.body, mine, "ROOM"), here.peer, "PEER")
				want.body = strings.ReplaceAll(strings.ReplaceAll(want.body, theirs, "ROOM"), there.peer, "PEER")
				got.body = strings.ReplaceAll(got.body, `"connected"`, `"disconnected"`) // one has a socket
				if got != want {
					t.Errorf("%s %s %s: %d %s, on the owner %d %s", r.method, r.path, r.body, got.status, got.body, want.status, want.body)
				}
				if got.status >= 500 {
					t.Errorf("%s %s: %d %s", r.method, r.path, got.status, got.body)
				}
			}
			for _, f := range nodes {
				if ids := roomIDs(f); slices.Contains(ids, mine) || slices.Contains(ids, theirs) {
					t.Errorf("%s still lists %q", f.Name, ids)
				}
			}
		})
	}
}

type reply struct {
	status int
	body   string
}

// asks makes one of the requests of routes.
func asks(t *testing.T, f *testkit.Fjord, method, path, body, room, peer string) reply {
	t.Helper()
	names := strings.NewReplacer("ROOM", room, "PEER", peer, "COMPONENT", "5f6e9a0c-0000-4000-8000-000000000000")
	status, text, err := f.Do(method, names.Replace(path), names.Replace(body))
	if err != nil {
		t.Fatalf("%s: %s %s: %v", f.Name, method, path, err)
	}
	return reply{status, text}
}

// redirects checks the way to the files of a room on another node, with their
// query.
func redirects(t *testing.T, f *testkit.Fjord, room, owner string) {
	t.Helper()
	path := "/hls/" + room + "/index.m3u8?_HLS_msn=3&_HLS_part=1"
	client := http.Client{Timeout: 10 * time.Second, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Get(f.API + path)
	if err != nil {
		t.Fatal(err)
	}
	_ = answer.Body.Close()
	if where := answer.Header.Get("Location"); answer.StatusCode != http.StatusMovedPermanently || where != "http://"+owner+path {
		t.Errorf("HLS of another node's room: %d, to %q", answer.StatusCode, where)
	}
}

// Without routing clients of 0.6.3 see its answers, of every route: a room is
// unknown anywhere but on its own node.
func TestNoRouteWithoutRouting(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	nodes := w.fjords([]string{"f1@localhost", "f2@localhost"}, "FJ_COMPONENTS_USED", "hls rtsp sip", "FJ_SIP_IP", "127.0.0.1")
	testkit.WaitMesh(t, 3*time.Second, nodes...)
	members(t, 3*time.Second, 2, nodes...)
	id := roomOn(t, nodes[0], "f2:1")
	for _, r := range routes() {
		got := asks(t, nodes[0], r.method, r.path, r.body, id, "peer")
		want := asks(t, nodes[0], r.method, r.path, r.body, "unknown", "peer")
		if got.body = strings.NewReplacer(id, "unknown", `,"fishjam_address":"f2:1","node":"f2@localhost"`, "").Replace(got.body); got != want || got.status >= 500 || got.status < 400 {
			t.Errorf("%s %s: %d %s, of a room that is nowhere %d %s", r.method, r.path, got.status, got.body, want.status, want.body)
		}
	}
	if !has(nodes[1], id) {
		t.Error("the room is gone")
	}
}
