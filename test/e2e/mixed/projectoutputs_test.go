package mixed

// What leaves a project's rooms: webhooks, files and lists.

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// outputLab has a webhook receiver at a private address, whose path /down takes nothing.
type outputLab struct {
	*serviceLab
	url string

	postsMu sync.Mutex
	posts   []receivedPost
}

type receivedPost struct {
	path, body string
	header     http.Header
}

type outputOwner struct {
	ID, WebhookSecret string
	Key               struct{ ID, Secret string }
}

func withOutputs(t *testing.T, nodes int, mode string, test func(*testing.T, *outputLab)) {
	t.Helper()
	simlab.Subtest(t, mode, func(t *testing.T) {
		l := &outputLab{serviceLab: newServiceLab(t, nodes, mode, map[string]string{"FJ_WEBHOOK_ALLOW": "", "FJ_COMPONENTS_USED": "recording hls"})}
		listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
		if err != nil {
			t.Fatal(err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(l.receive)}}
		server.Start()
		t.Cleanup(server.Close)

		l.url = server.URL
		for _, n := range l.Nodes {
			n.Env["FJ_WEBHOOK_URL"], n.Env["FJ_LIVEKIT_WEBHOOK_URL"] = l.url+"/server", l.url+"/server"
		}
		l.launch(l.Nodes...)
		test(t, l)
	})
}

func (l *outputLab) receive(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/down" {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	body, _ := io.ReadAll(r.Body)
	l.postsMu.Lock()
	defer l.postsMu.Unlock()
	l.posts = append(l.posts, receivedPost{r.URL.Path, string(body), r.Header})
}

func (l *outputLab) newOwner(name, path string) (o outputOwner) {
	l.Nodes[0].Request(http.MethodPost, "/project", fmt.Sprintf(`{"name":%q,"webhookUrl":%q,"livekitWebhookUrl":%[2]q}`, name, l.url+path), &o)
	return o
}

func (l *outputLab) as(o outputOwner, n *spanlab.Node, method, path, body string, want int, parts ...string) string {
	l.t.Helper()
	return l.expect(n.As(o.Key.Secret), apiRequest{method, path, body}, want, parts...)
}

// openRoom returns the node that has the room.
func (l *outputLab) openRoom(o outputOwner, n *spanlab.Node) *spanlab.Node {
	l.t.Helper()
	text := l.as(o, n, http.MethodPost, "/room", `{"roomId":"talk"}`, http.StatusCreated, "!"+l.url)
	return l.Nodes[max(0, slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return strings.Contains(text, n.Address) }))]
}

func (o outputOwner) hasSigned(p receivedPost) bool {
	if token := p.header.Get("Authorization"); token != "" {
		_, err := jwt.Parse(token, func(*jwt.Token) (any, error) { return []byte(o.Key.Secret), nil }, jwt.WithIssuer(o.Key.ID), jwt.WithoutClaimsValidation())
		return err == nil
	}

	key, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(o.WebhookSecret, "whsec_"))
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s.%s", p.header.Get("Webhook-Id"), p.header.Get("Webhook-Timestamp"), p.body)
	return p.header.Get("Webhook-Signature") == "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// awaitSigned waits for events at a path that have an owner's signature, and returns the last one's body.
func (l *outputLab) awaitSigned(o outputOwner, path string, events ...string) (body string) {
	l.t.Helper()
	for _, event := range events {
		testkit.Within(l.t, 3*time.Minute, o.ID+" gets "+event, func() bool {
			l.postsMu.Lock()
			defer l.postsMu.Unlock()
			return slices.ContainsFunc(l.posts, func(p receivedPost) bool {
				body = p.body
				return p.path == path && strings.Contains(p.body, `"`+event+`"`) && o.hasSigned(p)
			})
		})
	}
	return body
}

// expectOnlySigned checks that each webhook is one owner's, and names no other.
func (l *outputLab) expectOnlySigned(owners ...outputOwner) {
	l.t.Helper()
	l.postsMu.Lock()
	defer l.postsMu.Unlock()
	for _, p := range l.posts {
		isSigned := slices.ContainsFunc(owners, func(o outputOwner) bool { return o.hasSigned(p) })
		namesOther := slices.ContainsFunc(owners, func(o outputOwner) bool { return !o.hasSigned(p) && strings.Contains(p.body, o.ID) })
		if p.path == "/server" || !isSigned || namesOther {
			l.t.Errorf("%s gets %.300s", p.path, p.body)
		}
	}
}

func TestWebhooksOfAProjectFollowItsSettings(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "spanning": 2} {
		withOutputs(t, nodes, mode, func(t *testing.T, l *outputLab) {
			n := l.Nodes[0]
			a, b, gone := l.newOwner("a", "/down"), l.newOwner("b", "/shared"), l.newOwner("gone", "/down")
			for _, o := range []outputOwner{a, b, gone} {
				l.openRoom(o, n)
				l.as(o, n, http.MethodDelete, "/room/talk", "", http.StatusNoContent)
			}
			all := []string{"room_created", "room_deleted", "room_started", "room_finished"}
			l.awaitSigned(b, "/shared", all...)
			l.as(a, n, http.MethodPost, "/room", `{"webhookUrl":"`+l.url+`/own"}`, http.StatusBadRequest, "FJ_WEBHOOK_ALLOW")

			n.Request(http.MethodDelete, "/project/"+gone.ID, "", nil)
			n.Terminate()
			l.launch(n)
			n.Request(http.MethodPatch, "/project/"+a.ID, fmt.Sprintf(`{"webhookUrl":%q,"livekitWebhookUrl":%[1]q}`, l.url+"/shared"), nil)
			l.awaitSigned(a, "/shared", all...)

			time.Sleep(3 * time.Minute)
			l.expectOnlySigned(a, b)
			for _, n := range l.Nodes {
				if waiting := n.Metric("fjord_webhook_waiting"); waiting > 0 {
					t.Errorf("%v webhooks wait at %s", waiting, n.Name)
				}
			}
		})
	}
}

func TestProjectLearnsOfARoomThatDiedWithItsNode(t *testing.T) {
	withOutputs(t, 3, "transparent", func(t *testing.T, l *outputLab) {
		a := l.newOwner("a", "/a")
		home := l.openRoom(a, l.Nodes[0])
		l.awaitSigned(a, "/a", "room_created", "room_started")
		time.Sleep(5 * time.Second)

		home.Kill(t)
		l.awaitSigned(a, "/a", "room_crashed", "room_finished")
		l.expectOnlySigned(a)
	})
}

func TestProjectsKeepTheirFilesAndListsApart(t *testing.T) {
	withOutputs(t, 2, "spanning", func(t *testing.T, l *outputLab) {
		const recording = `{"type":"recording","options":{"format":"mp4","meetingFile":true,"audioOnly":true,"filePath":%q}}`
		n := l.Nodes[0]
		a, b := l.newOwner("a", "/a"), l.newOwner("b", "/b")
		for _, o := range []outputOwner{a, b} {
			l.openRoom(o, n)
			l.as(o, n, http.MethodPost, "/room/talk/component", fmt.Sprintf(recording, "/visits/same"), http.StatusCreated)
			speaker := l.Join(n, o.ID+"--talk", spanlab.Audio("voice"))
			time.Sleep(3 * time.Second)
			l.as(o, n, http.MethodDelete, "/room/talk", "", http.StatusNoContent)
			speaker.Close()
			l.awaitSigned(o, "/"+o.ID[:1], "recording_finished")
		}
		time.Sleep(time.Minute)
		l.expectOnlySigned(a, b)

		var files []string
		for _, n := range l.Nodes {
			folder := filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files")
			found, _ := filepath.Glob(filepath.Join(folder, "*", "*", "*"))
			for _, name := range found {
				files = append(files, strings.TrimPrefix(name, folder+"/"))
			}
		}
		slices.Sort(files)
		if !slices.Equal(files, []string{a.ID + "/visits/same.ogg", b.ID + "/visits/same.ogg"}) {
			t.Errorf("the files are %q", files)
		}

		for _, n := range l.Nodes {
			for _, path := range []string{"/local-recording?limit=1", "/local-recording?room=talk", "/local-recording?search=talk"} {
				l.as(a, n, http.MethodGet, path, "", http.StatusOK, `"total":1`, a.ID, "!"+b.ID)
			}
			l.as(a, n, http.MethodGet, "/report?limit=1", "", http.StatusOK, `"more":false`, a.ID, "!"+b.ID)
			l.as(a, n, http.MethodGet, "/events?room=talk", "", http.StatusOK, "room_deleted", "!"+b.ID)
			for _, path := range []string{"/report?search=" + b.ID, "/local-recording?search=" + b.ID, "/local-recording?room=" + b.ID + "--talk", "/events?room=" + b.ID + "--talk"} {
				l.as(a, n, http.MethodGet, path, "", http.StatusOK, "!"+b.ID)
			}
			l.expectOwnEvents(b, n)
		}

		var reader struct{ Secret string }
		n.Request(http.MethodPost, "/project/"+a.ID+"/key", `{"readOnly":true}`, &reader)
		for _, path := range []string{"/events", "/report", "/room/talk/report", "/local-recording"} {
			l.expect(n.As(reader.Secret), apiRequest{http.MethodGet, path, ""}, http.StatusOK, a.ID, "!"+l.url, "!project://")
		}

		n.MustPostRoom(t, `{"roomId":"plain"}`)
		l.expect(n.Fjord, apiRequest{http.MethodPost, "/room/plain/component", fmt.Sprintf(recording, a.ID+"/visits/same")}, http.StatusBadRequest, "is reserved")
	})
}

// expectOwnEvents reads one event at a time, so each page must be full.
func (l *outputLab) expectOwnEvents(o outputOwner, n *spanlab.Node) {
	l.t.Helper()
	type page struct {
		Events []json.RawMessage
		Cursor string
		More   bool
	}
	read := func(query string) page {
		return decodeResponse[struct{ Data page }](l.t, l.as(o, n, http.MethodGet, "/events?"+query, "", http.StatusOK)).Data
	}

	count := 0
	for p := (page{More: true}); p.More; count++ {
		if p = read("limit=1&after=" + p.Cursor); len(p.Events) != 1 || !strings.Contains(string(p.Events[0]), o.ID) {
			l.t.Fatalf("page %d has %s", count, p.Events)
		}
	}
	if all := read("").Events; count != len(all) {
		l.t.Errorf("the pages have %d of %d events", count, len(all))
	}
}

func TestEgressOfAProjectReportsWhereItsFilesAre(t *testing.T) {
	withOutputs(t, 1, standalone, func(t *testing.T, l *outputLab) {
		n, a := l.Nodes[0], l.newOwner("a", "/a")
		grants := fmt.Sprintf(`{"iss":%q,"exp":4e9,"video":{"roomRecord":true}}`, a.Key.ID)
		api := n.As(testkit.SignJWT(a.Key.Secret, `{"alg":"HS256"}`, grants))
		start := func(outputs string, want int, parts ...string) {
			l.expect(api, liveKitRequest(startEgress, `{"roomName":"talk","audioOnly":true,`+outputs+`}`), want, parts...)
		}

		l.openRoom(a, n)
		l.Join(n, a.ID+"--talk", spanlab.Audio("voice"))
		start(`"file":{},"webhooks":[{"url":"`+l.url+`"}]`, http.StatusBadRequest, "only public addresses")
		start(`"file":{"filepath":"/out/talk"}`, http.StatusOK, `"`+a.ID+`/out/talk.ogg"`)
		start(`"segments":{"playlistName":"/out/talk"}`, http.StatusOK, `"`+a.ID+`/out/talk.m3u8"`)
		time.Sleep(10 * time.Second)
		l.as(a, n, http.MethodDelete, "/room/talk", "", http.StatusNoContent)
		time.Sleep(time.Minute)

		folder := filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files")
		for _, name := range []string{"/out/talk.ogg", "/out/talk.m3u8"} {
			l.expect(api, liveKitRequest("Egress/ListEgress", `{}`), http.StatusOK, `"`+a.ID+name+`"`, folder+"/"+a.ID+name, "!FAILED")
			if _, err := os.Stat(filepath.Join(folder, a.ID, name)); err != nil {
				t.Error(err)
			}
		}
		if top, _ := os.ReadDir(folder); len(top) != 1 {
			t.Errorf("meeting_files has %v", top)
		}

		plain := `{"roomName":"talk","audioOnly":true,"segments":{"playlistName":"list","filenamePrefix":"` + a.ID + `/out/talk"}}`
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		l.twirp(n, startEgress, plain, http.StatusBadRequest, "is reserved")
	})
}
