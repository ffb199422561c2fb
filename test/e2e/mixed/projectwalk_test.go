package mixed

// Every route of the OpenAPI document, with each kind of key. The websockets are in projectwalksockets_test.go.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type walkedOperation struct {
	method, path string
	Security     json.RawMessage // set if it takes no bearer token
	RequestBody  struct {
		Content map[string]struct{ Example json.RawMessage }
	}
}

// operations has the deletions last, and that of a room after those.
func (l *clinicLab) operations() (list []walkedOperation) {
	_, text, err := l.node(0).Do(http.MethodGet, "/openapi.json", "")
	l.must(err)
	document := decodeResponse[struct {
		Paths map[string]map[string]walkedOperation
	}](l.t, text)

	for _, method := range []string{"get", "post", "put", "patch", "delete"} {
		for _, path := range slices.Backward(slices.Sorted(maps.Keys(document.Paths))) {
			o, has := document.Paths[path][method]
			if o.method, o.path = strings.ToUpper(method), path; has && (o.Security == nil || strings.HasSuffix(path, "{filename}")) {
				list = append(list, o)
			}
		}
	}
	return list
}

// walkedClinic is a project with a recorded call. Each of its texts has its mark.
type walkedClinic struct {
	clinic
	mark, room, peer, component, part string
	reader                            clinicKey
	client                            *meetingClient
	socket, webhooks                  *overheard
}

func (l *clinicLab) addWalkedClinic(name string) *walkedClinic {
	c := &walkedClinic{mark: "mark-of-" + name, webhooks: &overheard{}}
	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	l.must(err)
	receiver := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		c.webhooks.add(string(body))
	})}}
	receiver.Start()
	l.t.Cleanup(receiver.Close)

	c.clinic = l.addClinic(name, fmt.Sprintf(`,"webhookUrl":"%s/hook-secret","maxRequestsPerSecond":10000`, receiver.URL))
	c.reader, c.socket = l.addKey(c.path(), `{"readOnly":true}`), l.listen(l.node(1), c.Key)
	return c
}

// holdCall leaves a finished recording, a report, a connected peer and a running recording.
func (l *clinicLab) holdCall(c *walkedClinic) {
	type made struct {
		Data struct {
			ID          string
			Room, Peer  struct{ ID string }
			Recordings  []struct{ Part string }
			PeerAddress string `json:"fishjam_address"`
		}
	}
	created := decodeResponse[made](l.t, l.send(l.node(0), c.Key, `POST /room {"roomId":"talk"}`, http.StatusCreated, c.ID+"--")).Data
	c.room = created.Room.ID
	home := l.Nodes[slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return n.Address == created.PeerAddress || len(l.Nodes) == 1 })]

	record := func() string {
		return decodeResponse[made](l.t, l.send(home, c.Key, "POST /room/"+c.room+`/component {"type":"recording","options":{"format":"mp4"}}`, http.StatusCreated)).Data.ID
	}
	first := record()
	speaker := decodeResponse[struct{ Data spanlab.Account }](l.t, l.send(home, c.Key, "POST /room/"+c.room+`/peer {"type":"webrtc","identity":"`+c.mark+`"}`, http.StatusCreated)).Data
	peer := l.ConnectResuming([]string{home.Address}, speaker, nil, spanlab.Audio("microphone"))
	time.Sleep(2 * time.Second)
	l.send(home, c.Key, "DELETE /room/"+c.room+"/component/"+first, http.StatusNoContent)
	peer.Close()

	c.client, c.peer, c.component = l.mustEnter(home, c.Key, c.room, c.mark+"-guest"), speaker.Peer.ID, record()
	time.Sleep(2 * time.Second)
	c.part = decodeResponse[made](l.t, l.send(home, c.Key, "GET /local-recording", http.StatusOK, c.room)).Data.Recordings[0].Part
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// about is the request of an operation that names the items of a walkedClinic, in a room with an id.
func (c *walkedClinic) about(o walkedOperation, room string) apiRequest {
	values := map[string]string{
		"{room_id}": room, "{recording_id}": room, "{id}": c.peer, "{component_id}": c.component, "{part}": c.part, "{filename}": "index.m3u8",
		"{project}": c.ID, "{key}": c.Key.ID,
	}
	if strings.Contains(o.path, "/component/") {
		values["{id}"] = c.component
	}

	path := pathParameter.ReplaceAllStringFunc(o.path, func(name string) string { return cmp.Or(values[name], "x") })
	return apiRequest{o.method, path, string(o.RequestBody.Content["application/json"].Example)}
}

// Only the listed routes take a project's key. Any other must refuse it.
var (
	projectRoutes = regexp.MustCompile(`^/(room|recording|stored-stream|hls|local-recording|report|events|usage|validate|cluster/rooms|cluster/nodes/\{node\}/room)\b`)
	secretRoutes  = regexp.MustCompile(`\{filename\}$|^/backup|^/telephony/(trunk|rule)|^/drain/end`)
)

func TestNoRouteShowsOneProjectToAnother(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "off": 2, "transparent": 2, "by id": 2, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			withClinics(t, nodes, mode, func(t *testing.T, l *clinicLab) {
				a, b, support := l.addWalkedClinic("clinic-a"), l.addWalkedClinic("clinic-b"), l.addKey("", "")
				all := l.listen(l.node(0), support)
				l.holdCall(a)
				l.holdCall(b)
				l.send(l.node(0), clinicKey{}, `POST /room {"roomId":"talk"}`, http.StatusCreated)

				for i, o := range l.operations() {
					l.walkAsStranger(i, o, a, b)
					l.walkAsReaders(i, o, b, support)
				}
				time.Sleep(2 * time.Second)
				if cause, ended := b.client.ended(); ended {
					t.Errorf("a request of another key has ended the call: %s", cause)
				}

				for i, o := range l.operations() {
					if projectRoutes.MatchString(o.path) { // with equal names, which now are its own
						l.noTrace(b, o.path, l.answerTo(i, a.Key, a.about(o, strings.TrimPrefix(a.room, a.ID+"--"))))
					}
				}
				time.Sleep(2 * time.Second)

				for own, other := range map[*walkedClinic]*walkedClinic{a: b, b: a} {
					for what, text := range map[string]string{"websocket": own.socket.String(), "webhooks": own.webhooks.String()} {
						l.noTrace(other, what, text)
						if !strings.Contains(text, own.room) || !strings.Contains(all.String(), own.room) {
							t.Errorf("the %s of %s or the operator's websocket lacks its room: %.500s", what, own.Name, text)
						}
					}
				}
				if !strings.Contains(a.socket.String(), "room_id="+a.room) {
					t.Errorf("no metrics report has the project's room")
				}
				l.walkSockets(a, b)
				l.expectNoSecretInLogs(a.Key.Secret, a.reader.Secret, support.Secret, a.WebhookSecret)
			})
		})
	}
}

func (l *clinicLab) answerTo(node int, k clinicKey, r apiRequest) string {
	status, text, err := l.node(node).As(k.Secret).Do(r.method, r.path, r.body)
	l.must(err)
	return fmt.Sprint(status, " ", text)
}

func (l *clinicLab) noTrace(of *walkedClinic, where, text string) {
	l.t.Helper()
	for _, trace := range []string{of.ID, of.mark, of.peer, of.component} {
		if strings.Contains(text, trace) {
			l.t.Errorf("%s shows %s of %s: %.500s", where, trace, of.Name, text)
		}
	}
}

// walkAsStranger names the items of b with the key of a.
func (l *clinicLab) walkAsStranger(node int, o walkedOperation, a, b *walkedClinic) {
	l.t.Helper()
	got := l.answerTo(node, a.Key, b.about(o, b.room))
	switch {
	case !projectRoutes.MatchString(o.path):
		if !strings.HasPrefix(got, "403 ") {
			l.t.Errorf("%s %s takes a project's key: %.200s", o.method, o.path, got)
		}
	case !strings.Contains(o.path, "{"):
		l.noTrace(b, o.path, got)
		if o.method == http.MethodGet && o.path != "/room" && !strings.HasPrefix(got, "200 ") {
			l.t.Errorf("%s refuses a project's key: %.200s", o.path, got)
		}
	default:
		missing := b.room[:len(b.ID)] + "--none" + b.room[len(b.ID)+len("--"):]
		want := strings.ReplaceAll(l.answerTo(node, a.Key, b.about(o, missing)), missing, b.room)
		if isEmptyList := strings.Contains(got, `"calls":[]`); got != want || (got < "4" && !isEmptyList) {
			l.t.Errorf("%s %s of a foreign room gets %.200s, and of a missing one %.200s", o.method, o.path, got, want)
		}
	}
}

func (l *clinicLab) walkAsReaders(node int, o walkedOperation, of *walkedClinic, support clinicKey) {
	l.t.Helper()
	for k, reaches := range map[clinicKey]bool{of.reader: projectRoutes.MatchString(o.path), support: true} {
		got := l.answerTo(node, k, of.about(o, of.room))
		mayRead := reaches && o.method == http.MethodGet && !secretRoutes.MatchString(o.path)
		if mayRead == strings.HasPrefix(got, "403 ") || strings.Contains(got, "hook-secret") || strings.Contains(got, of.Key.Secret) {
			l.t.Errorf("%s %s with a read-only key, which may read it (%t): %.300s", o.method, o.path, mayRead, got)
		}
	}
}

func (l *clinicLab) expectNoSecretInLogs(secrets ...string) {
	l.t.Helper()
	for _, n := range l.Nodes {
		for _, secret := range secrets {
			if lines := n.Matches(regexp.QuoteMeta(secret)); len(lines) > 0 {
				l.t.Errorf("the log has a secret: %q", lines)
			}
			l.expectSealed(n, "project_key", secret)
		}
	}
}
