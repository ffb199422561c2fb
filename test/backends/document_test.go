//go:build e2e

package backends

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// checked sends requests through testdata/go/checker, which compares them and their responses
// with the node's OpenAPI document.
type checked struct {
	t   *testing.T
	url string
}

func startChecker(t *testing.T, program string, node *testkit.Fjord) checked {
	t.Helper()
	checker := testkit.Start(t, testkit.Command{Path: program, Args: []string{node.API}})
	t.Cleanup(func() {
		if strings.Contains(checker.Log(), "mismatch") {
			t.Error("the node differs from its OpenAPI document")
		}
	})
	return checked{t, firstMatch(t, checker, "checking at ")}
}

// send takes a request such as "GET /room", and expects a status.
func (c checked) send(request, token, contentType, body string, want int) (string, http.Header) {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", contentType)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != want || response.Header.Get("Warning") != "" {
		c.t.Fatalf("%s %s: %d %s %v %s, want %d", request, body, response.StatusCode, text, err, response.Header.Get("Warning"), want)
	}
	return string(text), response.Header
}

// rest returns the id of what a request has created, if anything.
func (c checked) rest(request, body string, want int) string {
	c.t.Helper()
	text, _ := c.send(request, testkit.Token, "application/json", body, want)
	var created struct {
		Data struct {
			ID   string
			Peer struct{ ID string }
		}
	}
	_ = json.Unmarshal([]byte(text), &created) // other responses have no id
	return created.Data.ID + created.Data.Peer.ID
}

// shows waits until a resource has a text, so that the checker has seen that state.
func (c checked) shows(path, text string) {
	c.t.Helper()
	testkit.Within(c.t, limit, path+" shows "+text, func() bool {
		body, _ := c.send("GET "+path, testkit.Token, "", "", http.StatusOK)
		return strings.Contains(body, text)
	})
}

// TestDocument covers what the unit tests of the document cannot: real components, sessions and clusters.
func TestDocument(t *testing.T) {
	t.Parallel()
	resources := t.TempDir()
	node := startNode(t, map[string]string{
		"FJ_COMPONENTS_USED": "hls rtsp file sip recording", "FJ_RESOURCES_BASE_PATH": resources,
		"FJ_SIP_IP": "127.0.0.1", "FJ_SIP_PORT": fmt.Sprint(testkit.FreePorts(t, 1)[0]),
	})
	p := newProject(t, node)
	p.run("cd go; go build -o ../checker ./checker")
	checker, sources := filepath.Join(p.folder, "checker"), filepath.Join(resources, "file_component_sources")
	if err := os.MkdirAll(sources, 0o700); err != nil {
		t.Fatal(err)
	}
	p.run("cd " + sources + "; ffmpeg -v error -f lavfi -i sine=duration=2 -c:a flac tone.mkv;" +
		"ffmpeg -v error -f lavfi -i color=duration=2:size=64x64:rate=5 -c:v libx264 -bf 0 -pix_fmt yuv420p video.h264")

	t.Run("components", func(t *testing.T) { useComponents(startChecker(t, checker, node)) })
	t.Run("WHIP and WHEP", func(t *testing.T) { useOffers(startChecker(t, checker, node)) })
	t.Run("peers", func(t *testing.T) { usePeers(startChecker(t, checker, node)) })
	t.Run("cluster", func(t *testing.T) {
		cluster := testkit.NewCluster(t)
		a := cluster.Node(t, "a@localhost").WaitUp(t)
		b := cluster.Node(t, "b@localhost", "FJ_DIST_NODES", "a@localhost").WaitUp(t)
		testkit.WaitMesh(t, limit, a, b)
		useCluster(startChecker(t, checker, a), b)
	})
}

func useComponents(c checked) {
	// Neither the camera nor the provider ever responds.
	var config net.ListenConfig
	camera, err := config.Listen(c.t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		c.t.Fatal(err)
	}
	defer camera.Close()
	provider, err := config.ListenPacket(c.t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		c.t.Fatal(err)
	}
	defer provider.Close()

	c.rest("POST /room", `{"roomId":"all","videoCodec":"h264"}`, http.StatusCreated)
	add := func(kind, options string) string {
		return c.rest("POST /room/all/component", `{"type":"`+kind+`","options":{`+options+`}}`, http.StatusCreated)
	}
	add("file", `"filePath":"tone.mkv","loop":true`)
	c.shows("/room/all", `"transcoding":true`)
	add("file", `"filePath":"video.h264","framerate":4.5,"loop":true`)
	stream := add("hls", `"lowLatency":true,"targetWindowDuration":20,"persistent":false,"subscribeMode":"manual","transcode":true,"s3":null`)
	c.rest("POST /room/all/component/"+stream+"/subscribe", `{"origins":[]}`, http.StatusCreated)
	add("recording", `"format":"webm","compose":true,"subscribeMode":"manual","pathPrefix":null,"credentials":null`)
	add("rtsp", fmt.Sprintf(`"sourceUri":"rtsps://%s/","transport":"tcp","certificateFingerprint":%q`, camera.Addr(), strings.Repeat("ab", 32)))
	phone := add("sip", fmt.Sprintf(`"registrarCredentials":{"address":"%s","username":"u","password":"p"},`+
		`"register":false,"callerId":"+48123","transport":"udp"`, provider.LocalAddr()))
	call := "/sip/all/" + phone + "/call"
	c.shows(call, "idle")
	c.rest("POST "+call, `{"phoneNumber":"123"}`, http.StatusCreated)
	c.shows("/room/all", `"call":`)
	c.rest("DELETE "+call, "", http.StatusNoContent)
	c.shows(call, "local_hangup")
	c.shows("/room/all", `"problem":`)
	c.rest("POST /room/all/component", `{"type":"file","options":{"filePath":"missing"}}`, http.StatusNotFound)
	c.rest("GET /local-recording", "", http.StatusOK)
	c.rest("GET /stored-stream", "", http.StatusOK)
	c.rest("GET /report/live", "", http.StatusOK)
	c.rest("DELETE /room/all", "", http.StatusNoContent)
}

func useOffers(c checked) {
	const sdp, fragment = "application/sdp", "application/trickle-ice-sdpfrag"
	offer := "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE 0\r\na=ice-ufrag:user\r\na=ice-pwd:0123456789012345678901\r\n" +
		"a=fingerprint:sha-256 " + strings.Repeat("AB:", 31) + "AB\r\n" +
		"m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=sendrecv\r\na=rtpmap:111 opus/48000/2\r\n"
	c.rest("POST /room", `{"roomId":"stage"}`, http.StatusCreated)
	c.send("POST /whep/stage", testkit.JoinToken(testkit.JoinKey, "stage", "early", nil), sdp, offer, http.StatusConflict)
	c.rest("POST /room/stage/component", `{"type":"file","options":{"filePath":"tone.mkv","loop":true}}`, http.StatusCreated)
	c.shows("/room/stage", `"type":"audio"`)
	for _, protocol := range []string{"whep", "whip"} {
		token := testkit.JoinToken(testkit.JoinKey, "stage", protocol, map[string]any{"attributes": map[string]any{"name": "Ana"}})
		post := "POST /" + protocol + "/stage"
		c.send(post, "wrong", sdp, offer, http.StatusUnauthorized)
		c.send(post, token, "text/plain", offer, http.StatusUnsupportedMediaType)
		c.send(post, token, sdp, "v=0", http.StatusBadRequest)
		_, header := c.send(post, token, sdp, offer, http.StatusCreated)
		c.send("PATCH "+header.Get("Location"), token, fragment, "a=end-of-candidates\r\n", http.StatusNoContent)
		c.shows("/room/stage", `"identity":"`+protocol+`"`)
		c.send("DELETE "+header.Get("Location"), token, "", "", http.StatusOK)
	}
	c.rest("GET /room/stage/report", "", http.StatusOK)
	c.rest("DELETE /room/stage", "", http.StatusNoContent)
	c.shows("/room/stage/report", `"identity":"whip"`)
	c.shows("/events?room=stage", `"peer_report"`)
	c.shows("/report", `"stage"`)
}

func usePeers(c checked) {
	const peers = "/room/peers/peer"
	c.rest("POST /room", `{"roomId":"peers"}`, http.StatusCreated)
	ana := c.rest("POST "+peers, `{"type":"webrtc","identity":"ana","attributes":{"n":[1,null]},"options":{"metadata":{"a":1}}}`, http.StatusCreated)
	agent := peers + "/" + c.rest("POST "+peers, `{"type":"agent","permissions":{"sendMessages":true},`+
		`"options":{"subscribeMode":"manual","output":{"audioFormat":"pcm16","audioSampleRate":24000}}}`, http.StatusCreated)
	c.rest("GET /room/peers", "", http.StatusOK)
	c.rest("PATCH "+peers+"/"+ana, `{"attributes":{"n":null}}`, http.StatusNoContent)
	c.rest("PATCH "+agent, `{"identity":"ana"}`, http.StatusConflict)
	c.rest("POST "+agent+"/refresh_token", "", http.StatusCreated)
	c.rest("POST "+agent+"/subscribe_peer?peer_id="+ana, "", http.StatusNoContent)
	c.rest("POST "+agent+"/subscribe_tracks", `{"track_ids":["missing"]}`, http.StatusNotFound)
	c.rest("GET /room/peers", "", http.StatusOK)
	c.rest("DELETE /room/peers", "", http.StatusNoContent)
}

func useCluster(c checked, other *testkit.Fjord) {
	var id string
	testkit.Within(c.t, limit, "a room is on the other node", func() bool {
		created := other.MustPostRoom(c.t, "")
		id = created.ID
		return "http://"+created.Address == other.API
	})
	testkit.Within(c.t, limit, "an error names the other node", func() bool {
		body, _ := c.send("GET /room/"+id, testkit.Token, "", "", http.StatusNotFound)
		return strings.Contains(body, `"node":"b@localhost"`)
	})
	c.rest("POST /webhooks/retry", `{"receiver":"https://backend.test"}`, http.StatusOK)
	c.rest("POST /webhooks/give_up", `{"receiver":"https://backend.test"}`, http.StatusOK)
	for _, path := range []string{"", "/view", "/ports", "/rooms", "/room", "/history", "/peers", "/nodes/b@localhost/cordon"} {
		c.rest("GET /cluster"+path, "", http.StatusOK)
	}
	for _, path := range []string{"/health", "/livez", "/log/level"} {
		c.rest("GET "+path, "", http.StatusOK)
	}
}
