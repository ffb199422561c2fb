package httpapi_test

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/rest"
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

func TestUnreadFieldsAreRefused(t *testing.T) {
	var log logtest.Book
	api := componentsAPI(t, &log)
	before, _ := warned(api, "GET /room", "", "")

	const form, s3 = "application/x-www-form-urlencoded", `"accessKeyId":"a","secretAccessKey":"hunter2","region":"r","bucket":"b"`
	for _, c := range []struct {
		request, contentType, body, text string
	}{
		{"POST /room", jsonContent, `{"max_peers":2}`, `{"errors":"unknown field 'max_peers'; did you mean 'maxPeers'?"}`},
		{"POST /room", form, `max_peers=2`, "'maxPeers'?"},
		{"POST /room?room_id=x", "", "", "'roomId'?"},
		{"POST /room", jsonContent, `[{"maxPeers":2}]`, "the body is ignored"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","permission":{}}`, "'permissions'?"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","options":{"enable_simulcast":false}}`, "'options.enableSimulcast'?"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","publishAudio":false}`, "permissions.publishAudio'?"},
		{"POST /room/r/invitation", "", `{"validSeconds":60}`, "send chat, host, permanent, validSeconds, viewer in a JSON object, with Content-Type: application/json"},
		{"POST /room/r/invitation", form, `{"validSeconds":60,"x":"hunter2"}`, "send chat, host, permanent, validSeconds, viewer in"},
		{"POST /room/r/invitation", "text/plain", `{"validSeconds":60}`, "send chat, host, permanent, validSeconds, viewer in"},
		{"POST /room/r/message", jsonContent, `{"message":1,"to":"p"}`, "unknown field 'to'; the known fields are message"},
		{"PATCH /room/r/meeting", jsonContent, `{"joinMuted":true,"lock":true}`, "'locked'?"},
		{"POST /room/r/mute_all", jsonContent, `{"excepted":["p"]}`, "'except'?"},
		{"POST /room/r/unmute_all?excepted=p", "", "", "'except'?"},
		{"POST /room/r/mute_all", jsonContent, `{"except":["hunter2"]}`, "except[0] is neither"},
		{"GET /local-recording?room_id=mine", "", "", "did you mean 'roomId'?"},
		{"POST /room?maxPeers=2;roomId=x", "", "", "a part of the query is ignored"},
		{"GET /room?roomId=mine", "", "", "unknown field 'roomId'; this request has no fields"},
		{"POST /room/r/component", jsonContent, `{"type":"hls","options":{"subscribe_mode":"manual"}}`, "'options.subscribeMode'?"},
		{"POST /room/r/component", jsonContent, `{"type":"hls","options":{"s3":{` + s3 + `,"session_token":"hunter2"}}}`, "'options.s3.sessionToken'?"},
		{"POST /room", jsonContent, `{"lock":true}`, "unknown field 'lock'"},
		{"POST /room", jsonContent, `{"roomType":"conference","maxPeer":2}`, "'maxPeers'?"},
		{"POST /room", "multipart/form-data; boundary=x", "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.json\"\r\n\r\n{}\r\n--x--\r\n", "unknown field 'file'"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","public":true}`, "unknown field 'public'"},
		{"POST /room/r/peer", jsonContent, `{"type":"webrtc","hidden":false,"options":{"hidden":true}}`, "'options.hidden' is ignored"},
		{"POST /room/r/invitation", form, `{"validSeconds":60,"viewer":true}`, "the body is ignored"},
		{"POST /room/r/invitation", form, `viewer=true&viewer=false`, "Expected viewer to be true or false"},
		{"POST /room/r/invitation?viewer=true&viewer=false", "", "", "several values of 'viewer'"},
		{"GET /local-recording", jsonContent, `{"roomId":"mine"}`, "send limit, offset, room, roomId, search in the query"},
		{"GET /room/r?roomId=other", "", "", "'roomId' in the query contradicts the path"},
		{"GET /room/r/meeting?id=other", "", "", "'id' in the query contradicts the path"},
		{"GET /room?t=1", "", "", "unknown field 't'"},
		{"POST /room", form, `{ "maxPeers": 2 }`, "the body is ignored"},
		{"DELETE /room/r?peer=p", "", "", "unknown field 'peer'"},
	} {
		w, warning := warned(api, c.request, c.contentType, c.body)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), c.text) || strings.Contains(w.Body.String(), "hunter2") || warning != "" {
			t.Errorf("%s %s: %d %s %q, want 400 %q", c.request, c.body, w.Code, w.Body, warning, c.text)
		}
	}

	after, _ := warned(api, "GET /room", "", "")
	if after.Body.String() != before.Body.String() {
		t.Errorf("the refused requests have changed the rooms from %s to %s", before.Body, after.Body)
	}

	if lines := log.Containing("max_peers"); len(lines) != 1 || len(log.Containing("hunter2")) > 0 {
		t.Errorf("want one line about max_peers, and no secret, in %q", log.All())
	}
}

func TestFishjamsRefusalsKeepTheirTexts(t *testing.T) {
	api := componentsAPI(t, &logtest.Book{})
	const invalid = "Invalid request body structure"

	for _, c := range []struct{ path, body, text, warning string }{
		{"/room", `{"maxPeers":-1,"x":1}`, "Expected maxPeers to be a number, got: -1", "unknown field 'x'"},
		{"/room", `{"roomId":4711}`, "Cannot add room with id", "'roomId' must be a string"},
		{"/room/r/peer", `{"typ":"webrtc"}`, invalid, "did you mean 'type'?"},
		{"/room/r/peer", `[{"type":"webrtc"}]`, invalid, "the body is ignored"},
		{"/room/r/component", `{"type":"rtsp","options":{"source_uri":"rtsp://x"}}`, `Required field \"sourceUri\" missing`, "'options.sourceUri'?"},
		{"/room/r/component", `{"type":"recording","options":{"credentials":{"endpointUrl":""}}}`, invalid, "'options.credentials.endpoint'?"},
		{"/room/r/component", `{"type":"sip","options":{"registrarCredentials":{"user":""}}}`, "Required field", "'options.registrarCredentials.username'?"},
		{"/room/r/component/c/subscribe", `{"origin":["p"]}`, invalid, "'origins'?"},
		{"/sip/r/c/call", `{"phone_number":"1"}`, invalid, "'phoneNumber'?"},
	} {
		w, warning := warned(api, "POST "+c.path, jsonContent, c.body)
		if w.Code != http.StatusBadRequest || !strings.HasPrefix(w.Body.String(), `{"errors":"`+c.text) || !strings.Contains(warning, c.warning) {
			t.Errorf("%s %s: %d %s %q", c.path, c.body, w.Code, w.Body, warning)
		}
	}
}

func TestHarmlessExtrasAreAccepted(t *testing.T) {
	l := newFieldLab(t)
	for _, c := range []struct{ request, body, warning string }{
		{"POST /room", `null`, ""},
		{"POST /room", `[]`, ""},
		{"POST /room", `""`, ""},
		{"POST /room", `{"locked":null}`, ""},
		{"POST /room/r/peer", `{"type":"webrtc","options":{"subscribe":null,"permissions":{"subscribe":false,"record":null}}}`, ""},
		{"POST /room/r/peer", `{"type":"webrtc","hidden":true,"options":{"hidden":true}}`, ""},
		{"POST /room/r/message", `{"message":{"any":"thing"}}`, ""},
		{"POST /telephony/rule", `{"roomId":"r","pinCode":null}`, "FJ_SIP_DIAL_IN"},
		{"POST /room/r/peer/{id}/refresh_token", `{"id":"p"}`, "this request has no fields"},
		{"DELETE /room/r", `"text"`, ""},
		{"GET /room", `{"a":1}`, ""},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		result, warning := l.send(method, path, json.RawMessage(c.body))
		if !strings.HasPrefix(result, "20") || !strings.Contains(warning, c.warning) || c.warning == "" && warning != "" {
			t.Errorf("%s %s: %s %q", c.request, c.body, result, warning)
		}
	}
}

func TestRequestsThatAskForNothingAreServed(t *testing.T) {
	api := componentsAPI(t, &logtest.Book{})
	const curl = "application/x-www-form-urlencoded"
	for _, c := range []struct{ request, contentType, body, warning string }{
		{"POST /room", curl, `{}`, ""},
		{"POST /room", curl, "{ }\n", ""},
		{"POST /room", curl, `[]`, ""},
		{"POST /room", curl, `null`, ""},
		{"POST /room", "multipart/form-data; boundary=x", `{}`, ""},
		{"POST /room?_=1700000000", curl, "\r\n", ""},
		{"POST /room/r/invitation", curl, `{}`, ""},
		{"GET /room?_=1700000000", "", "", ""},
		{"GET /health?_=1700000000", "", "", ""},
		{"GET /health?t=1", "", "", "unknown field 't'"},
		{"GET /health?100%", "", "", "a part of the query is ignored"},
		{"GET /room/r?x=1", "", "", "unknown field 'x'"},
		{"GET /room/r?roomId=r", "", "", "unknown field 'roomId'"},
		{"GET /room/r/meeting?t=1", "", "", "unknown field 't'"},
	} {
		w, warning := warned(api, c.request, c.contentType, c.body)
		if w.Code/100 != 2 || !strings.Contains(warning, c.warning) || (c.warning == "" && warning != "") {
			t.Errorf("%s %q: %d %s %q", c.request, c.body, w.Code, w.Body, warning)
		}
	}
}

// These are the bodies that the published SDKs of Jellyfish, Fishjam and Fishjam Cloud send with their defaults.
func TestRequestsOfPublishedSDKsAreAccepted(t *testing.T) {
	const s3 = `{"accessKeyId":"a","secretAccessKey":"s","region":"r","bucket":"b"}`
	requests := map[string][]string{
		"/room": {
			`{}`,
			`{"maxPeers":null,"videoCodec":null,"webhookUrl":null,"roomType":"full_feature"}`,                              // Python 0.15
			`{"maxPeers":null,"webhookUrl":null,"roomType":"conference","public":false}`,                                   // Python 0.19
			`{"batchWebhookNotifications":false,"maxPeers":null,"public":false,"roomType":"conference","webhookUrl":null}`, // Python 0.27 to 0.29
		},
		"/room/r/peer": {
			`{"type":"webrtc","options":{}}`,
			`{"type":"webrtc","options":{"enableSimulcast":true,"metadata":{}}}`,
			`{"type":"webrtc","options":{"metadata":{"name":"Ana"},"subscribeMode":"auto"}}`,
			`{"type":"agent","options":{"output":{"audioFormat":"pcm16","audioSampleRate":16000},"subscribeMode":"auto"}}`,
		},
		"/room/r/component": {
			`{"type":"hls","options":{"lowLatency":false,"persistent":false,"targetWindowDuration":null,"subscribeMode":"auto","s3":null}}`,
			`{"type":"hls","options":{"s3":` + s3 + `}}`,
			`{"type":"rtsp","options":{"sourceUri":"rtsp://127.0.0.1/a","rtpPort":20000,"reconnectDelay":15000,"keepAliveInterval":15000,"pierceNat":true}}`,
			`{"type":"file","options":{"filePath":"a.h264","framerate":null}}`,
			`{"type":"recording","options":{"credentials":` + s3 + `,"pathPrefix":null,"subscribeMode":"auto"}}`,
			`{"type":"sip","options":{"registrarCredentials":{"address":"127.0.0.1","username":"u","password":"p"}}}`,
		},
		"/room/r/component/c/subscribe":   {`{"origins":["p"]}`},
		"/sip/r/c/call":                   {`{"phoneNumber":"123"}`},
		"/room/r/peer/{id}/refresh_token": {`{}`},
	}
	for _, sdk := range rest.SDKs() {
		requests["/room"] = append(requests["/room"], sdk.RoomBody)
		requests["/room/r/peer"] = append(requests["/room/r/peer"], sdk.PeerBody)
	}

	l := newFieldLab(t)
	for path, bodies := range requests {
		for _, body := range bodies {
			result, warning := l.send(http.MethodPost, path, json.RawMessage(body))
			if !strings.HasPrefix(result, "201") || strings.Contains(body, "roomType") != (warning != "") {
				t.Errorf("%s %s: %s %q", path, body, result, warning)
			}
		}
	}
}

func TestMisspelledNodeDeletesNothing(t *testing.T) {
	resources := t.TempDir()
	playlist := filepath.Join(resources, "recordings", "show", "index.m3u8")
	err := errors.Join(os.MkdirAll(filepath.Dir(playlist), 0o700), os.WriteFile(playlist, []byte("#EXTM3U"), 0o600))
	if err != nil {
		t.Fatal(err)
	}

	api := newTestAPI(func(o *httpapi.Options) { o.Resources = resources })
	for _, query := range []string{"?nodes=self", "?node=self;force=true", "?node=", "?node=a@b&node=self"} {
		expectAnswer(t, api, http.MethodDelete, "/recording/show"+query, "", http.StatusBadRequest, "")
	}
	expectAnswer(t, api, http.MethodGet, "/recording", "", http.StatusOK, `["show"]`)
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
