//go:build e2e

package browser

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// example is a request body of /docs. Swagger UI fills in a media type's example as it is, and
// without one it invents values.
type example struct{ id, method, path, mediaType, body string }

// needsMore lists the operations that take a connected client or a phone call, with the refusal that they
// may get without one: it is about that, and not about the body.
var needsMore = map[string]string{
	"mute_track": "has no track", "mute_node_track": "has no track", "mute_guest": "no longer sends", "unmute_guest": "no longer sends",
	"subscribe_tracks": "no such publisher or track", "unsubscribe_tracks": "no such publisher or track",
	"message_peer": "is not connected", "message_node_peer": "is not connected", "get_call_recording": "has no files",
	"admit_visitor_as_host": "has left", "deny_visitor_as_host": "has left", "whep_play": "Nobody publishes", "whep_update": "session has ended",
	"dial": "does not exist", "send_dtmf": "does not exist",
	"create_trunk_call": "trunk does not exist", "send_trunk_call_dtmf": "call does not exist", "transfer_trunk_call": "call does not exist",
}

func examplesOf(t *testing.T, node *testkit.Fjord) (list []example) {
	t.Helper()
	var document struct {
		Paths map[string]map[string]struct {
			OperationID string
			Parameters  []struct {
				Name    string
				Example any
			}
			RequestBody struct {
				Content map[string]struct{ Example json.RawMessage }
			}
		}
	}
	_, text, err := node.Do(http.MethodGet, "/openapi.json", "")
	if err != nil || json.Unmarshal([]byte(text), &document) != nil {
		t.Fatalf("the description cannot be read: %v", err)
	}

	for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
		for method, operation := range document.Paths[path] {
			query := url.Values{}
			for _, p := range operation.Parameters {
				if p.Example != nil {
					query.Set(p.Name, fmt.Sprint(p.Example))
				}
			}

			for mediaType, content := range operation.RequestBody.Content {
				body := string(content.Example)
				_ = json.Unmarshal(content.Example, &body) // an SDP is a string, and JSON stays as it is
				if body == "" {
					t.Errorf("%s has no example", operation.OperationID)
				}
				list = append(list, example{operation.OperationID, strings.ToUpper(method), path + "?" + query.Encode(), mediaType, body})
			}
		}
	}
	return list
}

// reader executes examples, and supplies what a reader of /docs must: ids, links and tokens.
type reader struct {
	t        *testing.T
	node     *testkit.Fjord
	examples []example
	values   map[string]string // by their placeholder
	token    string
}

// created has the fields of responses that later requests need.
type created struct {
	ID, URL, Token string
	Room, Peer     struct{ ID string }
}

func (r *reader) send(e example) (status int, location, text string) {
	r.t.Helper()
	var pairs []string
	for placeholder, value := range r.values {
		pairs = append(pairs, placeholder, value)
	}
	fill := strings.NewReplacer(pairs...).Replace

	request, err := http.NewRequestWithContext(r.t.Context(), e.method, r.node.API+fill(e.path), strings.NewReader(fill(e.body)))
	if err != nil {
		r.t.Fatal(err)
	}
	request.Header.Set("Content-Type", e.mediaType)
	request.Header.Set("Authorization", "Bearer "+r.token)
	response, err := r.node.Client().Do(request)
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()

	body, _ := io.ReadAll(response.Body) // it is only shown, or decoded
	return response.StatusCode, response.Header.Get("Location"), string(body)
}

// run executes an operation's example, or another body.
func (r *reader) run(id, body string) (made created, location string) {
	r.t.Helper()
	e := r.examples[slices.IndexFunc(r.examples, func(e example) bool { return e.id == id })]
	e.body = cmp.Or(body, e.body)
	status, location, text := r.send(e)
	if status >= http.StatusMultipleChoices {
		r.t.Fatalf("%s: %d %s", id, status, text)
	}

	_ = json.Unmarshal([]byte(text), &struct{ Data *created }{&made}) // some responses have no JSON
	return made, location
}

// useStoredStream takes the id of a room's stream from the list.
func (r *reader) useStoredStream(room string) {
	r.t.Helper()
	var list struct {
		Data struct{ Streams []struct{ ID, RoomID string } }
	}
	_, _, text := r.send(example{method: http.MethodGet, path: "/stored-stream"})
	_ = json.Unmarshal([]byte(text), &list) // the example then fails

	for _, s := range list.Data.Streams {
		if s.RoomID == room {
			r.values["{room_id}"], r.values["{stream_id}"] = room, s.ID
		}
	}
}

// prepare creates a room with what an example refers to.
func (r *reader) prepare(e example) {
	r.t.Helper()
	room, _ := r.run("create_room", "")
	r.values["{room_id}"], r.values["<a room's id>"] = room.Room.ID, room.Room.ID
	peer, _ := r.run("add_peer", "")
	r.values["{id}"], r.values["{peer_id}"], r.values["<a peer's id>"] = peer.Peer.ID, peer.Peer.ID, peer.Peer.ID
	guest, _ := r.run("create_invitation", "")
	host, _ := r.run("create_invitation", `{"host":true}`)
	r.values["<a link after its #>"], r.values["<a host link after its #>"] = invitationOf(guest.URL), invitationOf(host.URL)

	switch {
	case strings.HasPrefix(e.path, "/wh"):
		r.token = peer.Token
		if e.id == "whip_update" {
			_, location := r.run("whip_publish", "")
			r.values["{session_id}"] = filepath.Base(location)
		}
	case e.id == "stop_waiting" || e.id == "leave":
		r.run("update_meeting", "")
		visitor, _ := r.run("join_call", "")
		r.values["<the token from /call/join>"] = visitor.Token
	case strings.HasSuffix(e.id, "subscribe_tracks"):
		manual, _ := r.run("add_peer", `{"type":"webrtc","options":{"subscribeMode":"manual"}}`)
		r.values["{id}"] = manual.Peer.ID
	case e.id == "subscribe_to":
		component, _ := r.run("add_component", `{"type":"recording","options":{"format":"mp4","subscribeMode":"manual"}}`)
		r.values["{id}"] = component.ID
	case strings.Contains(e.path, "{project}"):
		project, _ := r.run("create_project", fmt.Sprintf(`{"name":%q}`, strings.ReplaceAll(e.id, "_", "-")))
		r.values["{project}"] = project.ID
	case e.id == "replace_trunk":
		trunk, _ := r.run("create_trunk", `{"direction":"inbound","numbers":["1"],"allowedAddresses":["127.0.0.1"]}`)
		r.values["{id}"] = trunk.ID
	}
}

func TestEveryExampleOfTheDocsWorks(t *testing.T) {
	overlap(t, light)
	resources := t.TempDir()
	storeRecordings(t, resources, "stage")
	c := testkit.NewCluster(t)
	c.Env["FJ_WEBRTC_TURN_IP"], c.Env["FJ_WEBRTC_TURN_LISTEN_IP"] = "127.0.0.1", "127.0.0.1"
	node := c.Node(t, "a@localhost", "FJ_RESOURCES_BASE_PATH", resources,
		"FJ_COMPONENTS_USED", "recording hls sip", "FJ_SIP_IP", "127.0.0.1", "FJ_SIP_PORT", testkit.FreePortText(t)).WaitUp(t)
	other := c.Node(t, "b@localhost", "FJ_DIST_NODES", "a@localhost").WaitUp(t)
	testkit.WaitMesh(t, 10*time.Second, node, other)
	if status, text, err := node.Do(http.MethodPost, "/cluster/nodes/b@localhost/cordon", ""); status != http.StatusOK {
		t.Fatalf("%d %s %v", status, text, err)
	}
	examples := examplesOf(t, node)

	for _, e := range examples {
		t.Run(e.id, func(t *testing.T) {
			r := reader{t, node, examples, map[string]string{"{node}": "a@localhost", "{recording_id}": "stage"}, testkit.Token}
			r.prepare(e)
			if strings.Contains(e.path, "{node}") {
				r.node = other
			}
			if e.id == "sign_local_recording_url" {
				maps.Copy(r.values, map[string]string{"{room_id}": "stage", "{part}": storedPart, "{filename}": "anna.mp4"})
			}

			if strings.Contains(e.path, "{stream_id}") {
				storeRecordings(t, resources, e.id)
				r.useStoredStream(e.id)
			}

			status, _, text := r.send(e)
			refusal, special := needsMore[e.id]
			if status >= http.StatusMultipleChoices && (!special || !strings.Contains(text, refusal)) {
				t.Errorf("%s %s: %d %s", e.method, e.path, status, text)
			}
			if e.id == "drain" {
				r.send(example{method: http.MethodDelete, path: "/drain"})
			}
		})
	}
}

func TestSwaggerFillsInTheExample(t *testing.T) {
	overlap(t, light)
	node := callNode(t)
	v := &visitor{openDashboard(t, node.API+"/docs"), "the reader"}
	const operation = `document.querySelector("#operations-room-create_room .opblock-summary-control")`
	v.until("the operations are shown", operation+" !== null")
	v.script(operation + ".click()")
	v.click("Try it out")

	examples := examplesOf(t, node)
	want := examples[slices.IndexFunc(examples, func(e example) bool { return e.id == "create_room" })].body
	v.until("the field has the example", fmt.Sprintf(`JSON.stringify(JSON.parse(document.querySelector("textarea")?.value ?? "0")) === JSON.stringify(%s)`, want))
}

const storedPart = "part_2026-06-15 12:02:03.000000Z"

// storeRecordings gives a room a stored stream and a local recording.
func storeRecordings(t *testing.T, resources, room string) {
	t.Helper()
	stream := os.DirFS(filepath.Join(testkit.Root(t), "testdata", "formats", "recording-1"))
	if err := os.CopyFS(filepath.Join(resources, "recordings", room), stream); err != nil {
		t.Fatal(err)
	}

	folder := filepath.Join(resources, "raw_recordings", room, storedPart)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "anna.mp4"), []byte("video"), 0o644); err != nil {
		t.Fatal(err)
	}
}
