package httpapi_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/testkit/rest"
	"github.com/fjord-media/fjord/room"
)

const jsonContent = "application/json"

// warned sends a request, and returns the response with its warnings as one text.
func warned(api http.Handler, request, contentType, body string) (*httptest.ResponseRecorder, string) {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer token")
	r.Header.Set("Content-Type", contentType)
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w, strings.Join(w.Header().Values("Warning"), "\n")
}

// componentsAPI has the room r, and lets every type of component pass the checks of the HTTP layer.
func componentsAPI(t *testing.T, log *logtest.Book) http.Handler {
	s := startSurface(t, nil)
	newRoom(t, s, room.Config{RoomID: "r", VideoCodec: new("h264")})
	return surfaceAPI(s, func(o *httpapi.Options) {
		o.ComponentsUsed, o.Logger = []string{"hls", "rtsp", "file", "sip", "recording"}, slog.New(log)
	})
}

func TestUnknownFieldsWarn(t *testing.T) {
	var log logtest.Book
	api := componentsAPI(t, &log)
	const form, s3 = "application/x-www-form-urlencoded", `"accessKeyId":"a","secretAccessKey":"hunter2","region":"r","bucket":"b"`
	for _, c := range []struct {
		request, contentType, body string
		status                     int
		warning                    string
	}{
		{"POST /room", jsonContent, `{"max_peers":2}`, 201, `299 - "unknown field 'max_peers'; did you mean 'maxPeers'?"`},
		{"POST /room", form, `max_peers=2`, 201, "'maxPeers'?"},
		{"POST /room?room_id=x", "", "", 201, "'roomId'?"},
		{"POST /room", jsonContent, `[{"maxPeers":2}]`, 201, "the body is ignored"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","permission":{}}`, 201, "'permissions'?"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","options":{"enable_simulcast":false}}`, 201, "'options.enableSimulcast'?"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","publishAudio":false}`, 201, "permissions.publishAudio'?"},
		{"POST /room/r/invitation", "", `{"validSeconds":60}`, 201, "send chat, host, permanent, validSeconds, viewer in a JSON object, with Content-Type: application/json"},
		{"POST /room/r/invitation", form, `{"validSeconds":60,"x":"hunter2"}`, 201, "send chat, host, permanent, validSeconds, viewer in"},
		{"POST /room/r/invitation", "text/plain", `{"validSeconds":60}`, 201, "send chat, host, permanent, validSeconds, viewer in"},
		{"POST /room/r/message", jsonContent, `{"message":1,"to":"p"}`, 204, "unknown field 'to'; the known fields are message"},
		{"PATCH /room/r/meeting", jsonContent, `{"joinMuted":true,"lock":true}`, 400, "'locked'?"},
		{"POST /room/r/mute_all", jsonContent, `{"excepted":["p"]}`, 400, "'except'?"},
		{"POST /room/r/unmute_all?excepted=p", "", "", 400, "'except'?"},
		{"POST /room/r/mute_all", jsonContent, `{"except":["hunter2"]}`, 204, "except[0] is neither"},
		{"GET /local-recording?room_id=mine", "", "", 200, "did you mean 'roomId'?"},
		{"POST /room?maxPeers=2;roomId=x", "", "", 201, "a part of the query is ignored"},
		{"POST /room", jsonContent, `{"roomId":4711}`, 400, "'roomId' must be a string"},
		{"GET /room?roomId=mine", "", "", 200, "unknown field 'roomId'; this request has no fields"},
		{"POST /call/join", jsonContent, `{"invite":"x"}`, 400, "'invitation'"},
		{"POST /room/x/component", jsonContent, `{"type":"hls","options":{"subscribe_mode":"manual"}}`, 404, "'options.subscribeMode'?"},
		{"POST /room/x/component", jsonContent, `{"type":"hls","options":{"s3":{` + s3 + `,"session_token":"hunter2"}}}`, 404, "'options.s3.sessionToken'?"},
		{"POST /room/x/component", jsonContent, `{"type":"recording","options":{"credentials":{"endpointUrl":""}}}`, 404, "'options.credentials.endpoint'?"},
		{"POST /room/x/component", jsonContent, `{"type":"sip","options":{"registrarCredentials":{"user":""}}}`, 404, "'options.registrarCredentials.username'?"},
	} {
		w, warning := warned(api, c.request, c.contentType, c.body)
		if w.Code != c.status || !strings.Contains(warning, c.warning) || strings.Contains(warning, "hunter2") {
			t.Errorf("%s %s: %d %q, want %d %q", c.request, c.body, w.Code, warning, c.status, c.warning)
		}
	}
	warned(api, "POST /room", jsonContent, `{"max_peers":2}`)
	if lines := log.Containing("max_peers"); len(lines) != 1 || len(log.Containing("hunter2")) > 0 {
		t.Errorf("want one line about max_peers, and no secret, in %q", log.All())
	}

	correct := map[string]string{
		`{"type":"hls","options":{"lowLatency":true,"persistent":false,"targetWindowDuration":null,"subscribeMode":"auto","s3":{` + s3 + `,"sessionToken":"t"}}}`: "/room/x/component",
		`{"type":"webrtc","options":{"permissions":{"subscribe":false}}}`:                                                                                         "/room/r/peer",
		`{"message":{"any":"thing"}}`: "/room/r/message",
		`null`:                        "/room",
	}
	for _, sdk := range rest.SDKs() {
		correct[sdk.RoomBody], correct[sdk.PeerBody] = "/room", "/room/r/peer"
	}
	for body, path := range correct {
		if _, warning := warned(api, "POST "+path, jsonContent, body); warning != "" {
			t.Errorf("%s: %s", body, warning)
		}
	}
}

func TestWrongOptionIsNamed(t *testing.T) {
	api := componentsAPI(t, &logtest.Book{})
	const fishjam = "Invalid request body structure"
	for _, c := range []struct {
		body, cause string
		inError     bool
	}{
		{`{"type":"recording","options":{"format":"MP4"}}`, "'options.format' must be 'msr', 'mp4' or 'webm'", true},
		{`{"type":"file","options":{"filePath":"a.h264","framerate":"fast"}}`, "'options.framerate' must be a number from 0.01 to 1000", true},
		{`{"type":"hls","options":{"subscribeMode":"Manual"}}`, "'options.subscribeMode' must be 'auto' or 'manual'", false},
		{`{"type":"rtsp","options":{"sourceUri":"rtsp://x","rtpPort":0}}`, "'options.rtpPort' must be a port from 1 to 65535", false},
		{`{"type":"rtsp","options":{"sourceUri":"rtsp://x","transport":"quic"}}`, "'options.transport' must be 'auto', 'tcp' or 'udp'", false},
		{`{"type":"rtsp","options":{"sourceUri":"rtsps://x","certificateFingerprint":"AB:CD"}}`, "'options.certificateFingerprint' must be a SHA-256 fingerprint", false},
		{`{"type":"hls","options":[]}`, "'options' must be an object", false},
		{`{}`, "'type' must be hls, rtsp, file, sip, recording or rtmp", false},
	} {
		want := fishjam
		if c.inError {
			want += ": " + c.cause
		}
		w, warning := warned(api, "POST /room/r/component", jsonContent, c.body)
		if w.Code != http.StatusBadRequest || w.Body.String() != `{"errors":"`+want+`"}` || !strings.Contains(warning, c.cause) {
			t.Errorf("%s: %d %s, warning %q", c.body, w.Code, w.Body, warning)
		}
	}
}

func TestInputsHaveLimits(t *testing.T) {
	api := componentsAPI(t, &logtest.Book{})
	x := func(n int) string { return strings.Repeat("x", n) }
	for _, c := range []struct {
		path, body string
		status     int
		text       string
	}{
		{"/room", `{"roomId":"` + x(255) + `"}`, 201, ""},
		{"/room", `{"roomId":"` + x(256) + `"}`, 400, "Input too large: roomId may have at most 255 bytes, got 256"},
		{"/room", `{"roomId":"` + x(1<<20) + `!"}`, 400, "roomId may contain only"},
		{"/room", `{"webhookUrl":"http://127.0.0.1/` + x(8192) + `"}`, 400, "webhookUrl may have at most 8192 bytes"},
		{"/room/r/component", `{"type":"recording","options":{"pathPrefix":"` + x(65536) + `"}}`, 400, "options may have at most 65536 bytes"},
		{"/room/r/component/c/subscribe", `{"origins":["` + x(256) + `"]}`, 400, "an origin may have at most 255 bytes"},
	} {
		w, _ := warned(api, "POST "+c.path, jsonContent, c.body)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.text) || w.Body.Len() > 4096 {
			t.Errorf("%.40s: %d %.200s (%d bytes)", c.body, w.Code, w.Body, w.Body.Len())
		}
	}
}

func TestDisabledComponentNamesTheVariable(t *testing.T) {
	s := startSurface(t, nil)
	newRoom(t, s, room.Config{RoomID: "r"})
	api := surfaceAPI(s, func(o *httpapi.Options) { o.ComponentsUsed = nil })
	w, warning := warned(api, "POST /room/r/component", "application/json", `{"type":"recording"}`)
	if !strings.Contains(w.Body.String(), "disabled on this Fishjam") || !strings.Contains(warning, "add recording to FJ_COMPONENTS_USED") {
		t.Errorf("%s with the warning %q", w.Body, warning)
	}
}
