package httpapi_test

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

// signingAPI has the live streams a and b, the room "there" on another node, the stored
// streams a2 and b2, and the recordings of testArchive.
func signingAPI(t *testing.T, required bool) (http.Handler, *token.Signer) {
	t.Helper()
	signer, err := token.New("secret")
	if err != nil {
		t.Fatal(err)
	}
	resources, rooms := t.TempDir(), newFakeRooms()
	for _, id := range []room.ID{"a", "b", "a2", "there"} {
		rooms.rooms[id] = room.Room{ID: id}
	}
	for _, id := range []string{"a2", "b2"} {
		writeFiles(t, filepath.Join(resources, "recordings", id), "index.m3u8", "s.m4s", "upload.json")
	}
	return newTestAPI(func(o *httpapi.Options) {
		o.Rooms, o.Tokens, o.Host, o.Resources, o.RequireSignedURLs = rooms, signer, "test:1234", resources, required
		o.Streams, o.Archive = liveStreams{"a": true, "b": true}, testArchive(t, resources)
		o.RoomElsewhere = func(_ context.Context, id room.ID) (string, bool, error) { return "other:1", id == "there", nil }
	}), signer
}

type signedURL struct {
	URL, Path string
	ExpiresAt time.Time
	Required  bool
}

func sign(t *testing.T, api http.Handler, target, body string) signedURL {
	t.Helper()
	answer := drive(t, api, http.MethodPost, target, body)
	var signed struct{ Data signedURL }
	if err := json.NewDecoder(answer.Body).Decode(&signed); err != nil || answer.StatusCode != http.StatusCreated {
		t.Fatalf("%s: %d, %v", target, answer.StatusCode, err)
	}
	return signed.Data
}

func expectFile(t *testing.T, api http.Handler, target string, status int, text string, headers ...string) http.Header {
	t.Helper()
	w := fetch(api, target, headers...)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%s %v: %d %s, want %d %s", target, headers, w.Code, w.Body, status, text)
	}
	return w.Header()
}

func TestSignedURLOpensOneStream(t *testing.T) {
	for _, required := range []bool{false, true} {
		api, _ := signingAPI(t, required)
		for folder, others := range map[string][]string{"/hls/a": {"/hls/b", "/recording/a"}, "/recording/a2": {"/recording/b2", "/hls/a2"}} {
			signed := sign(t, api, folder+"/url", "")
			if signed.URL != "http://test:1234"+signed.Path || signed.Required != required {
				t.Errorf("%+v", signed)
			}
			expectFile(t, api, signed.URL, 200, "index.m3u8")
			expectFile(t, api, path.Dir(signed.Path)+"/s.m4s", 200, "s.m4s")
			expectFile(t, api, path.Dir(signed.Path)+"/upload.json", 404, "File not found")
			for _, other := range others {
				expectFile(t, api, strings.Replace(signed.Path, folder, other, 1), 403, "Invalid signature")
			}
			expectFile(t, api, folder+"/s.m4s", 200, "s.m4s", "Authorization", "Bearer token")
			if required {
				expectFile(t, api, folder+"/s.m4s", 401, "Missing token: this file requires a signed URL")
				expectFile(t, api, folder+"/s.m4s", 401, "Invalid token", "Authorization", "Bearer wrong")
			} else {
				expectFile(t, api, folder+"/s.m4s", 200, "s.m4s")
			}
		}
	}
}

func TestSignedURLExpires(t *testing.T) {
	api, signer := signingAPI(t, true)
	for request, want := range map[[2]string]time.Duration{
		{"", ""}: time.Hour, {"", `{"validSeconds":86400}`}: 24 * time.Hour, {"?validSeconds=30", ""}: 30 * time.Second,
		{"", `{"validSeconds":60.0}`}: time.Minute,
	} {
		before := time.Now()
		until := sign(t, api, "/hls/a/url"+request[0], request[1]).ExpiresAt
		if until.Before(before.Add(want)) || until.After(time.Now().Add(want+time.Second)) {
			t.Errorf("%v: expires in %v", request, until.Sub(before))
		}
	}
	for _, seconds := range []string{"0", "-1", "86401", "1.5", `"soon"`, "99999999999999999999"} {
		if answer := drive(t, api, http.MethodPost, "/hls/a/url", `{"validSeconds":`+seconds+`}`); answer.StatusCode != http.StatusBadRequest {
			t.Errorf("validSeconds %s: %d", seconds, answer.StatusCode)
		}
	}
	expired := signer.SignURL(token.URLGrant{Until: time.Unix(1_700_000_000, 0)}, "", "hls", "a")
	expectFile(t, api, "/hls/a/signed/"+expired+"/index.m3u8", 403, "The signed URL expired at 2023-11-14T22:13:20Z")
}

// This node knows of no deletion, as one that has yet to learn of it.
func TestURLFromAfterItsProjectsDeletion(t *testing.T) {
	var sample struct{ Signature string }
	text, err := os.ReadFile("../testdata/formats/signed-url-3/url.json")
	if err != nil || json.Unmarshal(text, &sample) != nil {
		t.Fatal(string(text), err)
	}

	api, _ := signingAPI(t, true)
	expectFile(t, api, "/hls/a/signed/"+sample.Signature+"/index.m3u8", 200, "index.m3u8")
	expectFile(t, api, "/hls/b/signed/"+sample.Signature+"/index.m3u8", 403, "Invalid signature")
}

// A shared cache must not hand out what the node would refuse.
func TestCachingOfProtectedSegments(t *testing.T) {
	api, _ := signingAPI(t, true)
	if got := fetch(api, "/hls/a/s.m4s", "Authorization", "Bearer token").Header().Get("Cache-Control"); got != "private, max-age=60" {
		t.Errorf("with the token: %s", got)
	}
	if got := fetch(api, path.Dir(sign(t, api, "/hls/a/url", "").Path)+"/s.m4s").Header().Get("Cache-Control"); got != "public, max-age=60" {
		t.Errorf("signed for an hour: %s", got)
	}
	short := fetch(api, path.Dir(sign(t, api, "/hls/a/url?validSeconds=29", "").Path)+"/s.m4s").Header().Get("Cache-Control")
	if !strings.HasPrefix(short, "public, max-age=2") {
		t.Errorf("signed for 29 s: %s", short)
	}
}

func TestRedirectsStaySigned(t *testing.T) {
	api, _ := signingAPI(t, true)
	const query = "?_HLS_msn=3&_HLS_part=1"
	signed := sign(t, api, "/hls/there/url", "").Path
	if to := expectFile(t, api, signed+query, 301, "").Get("Location"); to != "http://other:1"+signed+query {
		t.Errorf("signed: %s", to)
	}
	expectFile(t, api, "/hls/there/index.m3u8", 401, "signed URL")
	to := expectFile(t, api, "/hls/there/index.m3u8"+query, 307, "", "Authorization", "Bearer token").Get("Location")
	owner := newTestAPI(func(o *httpapi.Options) {
		_, o.Tokens = signingAPI(t, true)
		o.Streams, o.RequireSignedURLs = liveStreams{"there": true}, true
	})
	expectFile(t, owner, to, 200, "index.m3u8"+query[1:])
}
