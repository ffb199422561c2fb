package mixed

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// firstRequest is a request with its response. In its path, $PEER is the id of the last peer that was added.
type firstRequest struct {
	request string // the method, the path and the body
	header  string // replaces a usual one
	status  int
	errors  string // the whole text, or the detail
	warning string // a part; "": there is none
}

// sendFirstRequests starts a node that has only the given settings, and sends it the requests in order.
func sendFirstRequests(t *testing.T, env map[string]string, requests []firstRequest) *testkit.Fjord {
	t.Helper()
	env["FJ_RESOURCES_BASE_PATH"] = t.TempDir()
	node := testkit.StartFjord(t, testkit.FjordOptions{Host: testkit.NewLab(t).AddHost("192.0.2.1/24"), Env: env}).WaitUp(t)
	expectResponses(t, node, requests)
	return node
}

func expectResponses(t *testing.T, node *testkit.Fjord, requests []firstRequest) {
	t.Helper()
	peer := ""
	for _, r := range requests {
		parts := strings.SplitN(strings.ReplaceAll(r.request, "$PEER", peer)+" ", " ", 3)
		request, err := http.NewRequestWithContext(t.Context(), parts[0], node.API+parts[1], strings.NewReader(strings.TrimSpace(parts[2])))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer "+testkit.Token)
		request.Header.Set("Content-Type", "application/json")
		if name, value, found := strings.Cut(r.header, ": "); found {
			request.Header.Set(name, value)
		}
		response, err := node.Client().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := io.ReadAll(response.Body)
		_ = response.Body.Close()
		var added struct {
			Data struct{ Peer struct{ ID string } }
		}
		if json.Unmarshal(text, &added) == nil && added.Data.Peer.ID != "" {
			peer = added.Data.Peer.ID
		}
		quoted, _ := json.Marshal(strings.ReplaceAll(r.errors, "$PEER", peer))
		sameBody := r.errors == "" || string(text) == `{"errors":`+string(quoted)+`}` || string(text) == `{"errors":{"detail":`+string(quoted)+`}}`
		warning := strings.ReplaceAll(strings.Join(response.Header.Values("Warning"), "\n"), `\"`, `"`)
		if response.StatusCode != r.status || !sameBody || !strings.Contains(warning, r.warning) || r.warning == "" && warning != "" {
			t.Errorf("%s: %d %s\n%s", r.request, response.StatusCode, text, warning)
		}
	}
}

func TestRefusalsOfADefaultNodeNameARemedy(t *testing.T) {
	const component, disabled = "POST /room/a/component ", " are disabled on this Fishjam"
	simlab.Simulate(t, func(t *testing.T) {
		sendFirstRequests(t, map[string]string{"FJ_MAX_ROOMS": "2"}, []firstRequest{
			{"GET /room", "Authorization: development", 401, "Missing token", "'Authorization: Bearer TOKEN'"},
			{"GET /room", "Authorization: Bearer other", 401, "Invalid token", "FJ_SERVER_API_TOKEN"},
			{"GET /room", "Accept: text/html", 406, "Not Acceptable", "application/json"},
			{"GET /rooms", "", 404, "Not Found", "/openapi.json"},
			{"GET /room/a/peer", "", 404, "Not Found", "only POST"},
			{"GET /metrics", "", 404, "Not Found", "FJ_METRICS_PORT"},
			{"POST /twirp/livekit.RoomService/ListRooms {}", "", 404, "Not Found", "FJ_LIVEKIT_KEYS"},
			{"GET /rtc/validate", "", 404, "Not Found", "FJ_LIVEKIT_KEYS"},
			{"POST /room {roomId:a}", "", 400, "Bad Request", "position"},
			{`POST /room {"maxPeers":"5"}`, "", 400, "Expected maxPeers to be a number, got: 5", "without quotes"},
			{`POST /room {"peerlessPurgeTimeout":"5"}`, "", 400, "Expected peerlessPurgeTimeout to be a positive integer, got: 5", "without quotes"},
			{`POST /room {"videoCodec":"H264"}`, "", 400, "Expected videoCodec to be 'h264' or 'vp8', got: H264", "lower case"},
			{`POST /room {"webhookUrl":"example.com"}`, "", 400, "Expected webhookUrl to be valid URL, got: example.com", "https://"},
			{"POST /room/a/invitation", "Prefer: advice", 404, "Room a does not exist", "POST /room"},
			{`POST /room {"roomId":"a","maxPeers":1}`, "", 201, "", ""},
			{`POST /room {"roomId":"a"}`, "", 400, `Cannot add room with id "a" - room already exists`, "'roomId'"},
			{`POST /room {"roomId":"b"}`, "", 201, "", ""},
			{`POST /room {"roomId":"c"}`, "", 503, `Cannot add room with id "c" - this Fishjam instance takes no new rooms`, "FJ_MAX_ROOMS"},

			{"POST /room/a/peer {}", "", 400, "Invalid request body structure", "'type' must be webrtc"},
			{`POST /room/a/peer {"type":"webrtc"}`, "", 201, "", ""},
			{`POST /room/a/peer {"type":"webrtc"}`, "", 503, "Reached webrtc peers limit in room a", "'maxPeers'"},
			{"POST /room/a/peer/ana/stream_key", "", 404, "Peer ana does not exist", "not its identity"},
			{`POST /room/a/peer/$PEER/message {"message":"Hello"}`, "", 409, "Peer $PEER is not connected", "the peer's token"},
			{`PATCH /room/a/peer/$PEER/track/audio {"muted":true}`, "", 404, "Peer $PEER has no track audio", "track's 'id'"},
			{`POST /room/a/peer/$PEER/subscribe_peer {"peer_id":"x"}`, "", 400, "Peer $PEER was not added with subscribeMode manual", `"options":{"subscribeMode":"manual"}`},
			{`POST /room/b/peer {"type":"webrtc","hidden":true}`, "", 201, "", ""},
			{`PATCH /room/b/peer/$PEER {"permissions":{"publishAudio":true}}`, "", 400, "Peer $PEER is a hidden viewer, which cannot publish", `"hidden":false`},
			{`PATCH /room/b/peer/$PEER {"hidden":false,"permissions":{"publishAudio":true}}`, "", 204, "", ""},

			{component + `{"type":"camera"}`, "", 400, "Invalid component type", "rtsp"},
			{component + `{"type":"rtsp"}`, "", 400, "Components of type rtsp" + disabled, "add rtsp to FJ_COMPONENTS_USED"},
			{component + `{"type":"rtsp"}`, "", 400, "Components of type rtsp" + disabled, `"videoCodec":"h264"; a room's codec cannot be changed`},
			{component + `{"type":"hls"}`, "", 400, "Components of type hls" + disabled, `"options":{"transcode":true}`},
			{component + `{"type":"sip"}`, "", 400, "Components of type sip" + disabled, "FJ_SIP_IP"},
			{component + `{"type":"rtmp"}`, "", 400, "Components of type rtmp" + disabled, "ffmpeg"},
			{"DELETE /room/a/component/hls", "", 404, "Component hls does not exist", "component's 'id'"},
			{`POST /sip/a/phone/call {"phoneNumber":"1"}`, "", 400, "Component phone does not exist", "component's 'id'"},
			{"GET /telephony/trunk", "", 412, "phone calls are off: add sip to FJ_COMPONENTS_USED, and set FJ_SIP_IP", ""},

			{"POST /whip", "", 404, "Not Found", "/whip/{room_id}"},
			{"POST /whip/a", "Prefer: advice", 401, "Invalid token", "fjord stream-key"},
			{"GET /hls/a/index.m3u8", "", 404, "File not found", "hls component"},
			{"GET /recording/a/index.m3u8", "", 404, "File not found", `"options":{"persistent":true}`},
			{"DELETE /recording/a", "", 404, "Recording not found", "/local-recording"},
			{"GET /local-recording/a/part_1/meeting.mp4", "", 404, "File not found", "'path'"},
		})
	})
}

func TestRefusalsOfDevelopmentModeNameARemedy(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		node := testkit.StartFjord(t, testkit.FjordOptions{
			Host: testkit.NewLab(t).AddHost("192.0.2.1/24"), Bare: true, Env: map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir()},
		})
		expectResponses(t, node.WaitUp(t), []firstRequest{
			{"GET /room", "X-Forwarded-For: 192.0.2.9", 401, "", "FJ_PORT"},
			{"GET /room", "Origin: https://app.example.com", 403, "", "FJ_CHECK_ORIGIN"},
		})
	})
}

// The requests follow the advice of each refusal.
func TestRefusalsOfComponentsNameARemedy(t *testing.T) {
	const component = "POST /room/a/component "
	simlab.Simulate(t, func(t *testing.T) {
		node := sendFirstRequests(t, map[string]string{"FJ_COMPONENTS_USED": "recording file sip", "FJ_SIP_IP": "192.0.2.1", "FJ_FFMPEG": "off"}, []firstRequest{
			{`POST /room {"roomId":"a"}`, "", 201, "", ""},
			{`POST /room {"roomId":"b","videoCodec":"h264"}`, "", 201, "", ""},
			{component + `{"type":"recording"}`, "", 400, "Incompatible video codec enforced in room a", `"options":{"format":"mp4"}`},
			{`POST /room/b/component {"type":"recording"}`, "", 400, "S3 credentials has to be passed either by request or at application startup as envs", `"options":{"format":"mp4"}`},
			{`POST /room/b/component {"type":"recording","options":{"format":"mp4"}}`, "", 201, "", ""},
			{component + `{"type":"recording","options":{"meetingFile":true}}`, "", 400, "", `"options":{"meetingFile":true,"audioOnly":true}`},
			{component + `{"type":"recording","options":{"meetingFile":true,"audioOnly":true}}`, "", 201, "", ""},
			{component + `{"type":"recording","options":{"format":"mp4"}}`, "", 400, "Reached recording components limit in room a", "delete the other"},
			{component + `{"type":"file"}`, "", 400, `Required field "filePath" missing`, "within 'options'"},
			{component + `{"type":"file","options":{"filePath":"talk.mp4"}}`, "Prefer: advice", 404, "File not found", "file_component_sources"},

			{`POST /telephony/call {"trunkId":"main","phoneNumber":"1","roomId":"a"}`, "", 404, "", "GET /telephony/trunk"},
			{`POST /telephony/trunk {"direction":"inbound","numbers":["100"],"allowedAddresses":["0.0.0.0/0"]}`, "", 201, "", "FJ_SIP_DIAL_IN=true"},
			{`POST /telephony/rule {"roomId":"a","pin":"1"}`, "", 201, "", "FJ_SIP_DIAL_IN=true"},
			{`POST /telephony/rule {"roomId":" office ","pin":"2"}`, "", 201, "", "'roomId' has a space"},
			{`POST /telephony/rule {"roomId":"office","pin":"3"}`, "", 201, "", `"createRoom":true`},
		})
		testkit.Within(t, time.Minute, "fjord check would warn of the trunk", func() bool {
			_, view, _ := node.Do(http.MethodGet, "/cluster/view", "")
			return strings.Contains(view, `"kind":"dial_in"`)
		})
	})
}

func TestDialInDrawsNoWarningWhenItIsOn(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		sendFirstRequests(t, map[string]string{"FJ_COMPONENTS_USED": "sip", "FJ_SIP_IP": "192.0.2.1", "FJ_SIP_DIAL_IN": "true"}, []firstRequest{
			{`POST /telephony/trunk {"direction":"inbound","numbers":["100"],"allowedAddresses":["0.0.0.0/0"]}`, "", 201, "", ""},
			{`POST /telephony/rule {"roomId":"office","createRoom":true}`, "", 201, "", ""},
		})
	})
}
