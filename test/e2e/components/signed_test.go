//go:build e2e

package components

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// startWithVideo starts a node whose room of that id plays a video.
func startWithVideo(t *testing.T, id string, env map[string]string) (n *node, room string) {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg", "ffprobe", "curl")
	n = &node{t: t, resources: t.TempDir(), env: env}
	n.restart()
	n.source("bars.h264", "-f", "lavfi", "-i", "testsrc2=size=160x90:rate=15:duration=60", "-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-g", "15", "-pix_fmt", "yuv420p")
	room = n.room(id)
	n.add(room, "file", map[string]any{"filePath": "bars.h264", "framerate": 15, "loop": true})
	return n, room
}

// typed runs a documented command against the node, and returns what it prints.
func (n *node) typed(command string) string {
	n.t.Helper()
	return testkit.Terminal{Env: []string{"FJ_PORT=" + n.API[strings.LastIndex(n.API, ":")+1:], "FJ_SERVER_API_TOKEN=" + testkit.Token}}.Run(n.t, command)
}

// signedPath reads the response to a request for a signed URL.
func signedPath(t *testing.T, response string) string {
	t.Helper()
	var signed struct{ Data struct{ Path string } }
	if err := json.Unmarshal([]byte(response), &signed); err != nil || signed.Data.Path == "" {
		t.Fatalf("%v: %s", err, response)
	}
	return signed.Data.Path
}

// decodes checks that ffmpeg decodes five video frames from a path, with nothing but the URL.
func (n *node) decodes(path string) {
	n.t.Helper()
	sums := tool(n.t, "ffmpeg", "-i", n.forPlayer(path), "-map", "0:v", "-frames:v", "5", "-f", "framecrc", "-")
	if got := strings.Count(sums, "\n0,"); got != 5 {
		n.t.Errorf("%s: %d frames:\n%s", path, got, sums)
	}
}

// TestSignedStreams: when signed URLs are required, ffmpeg plays a live and a stored stream from
// one, also after a key rotation, and the room's id alone opens neither.
func TestSignedStreams(t *testing.T) {
	t.Parallel()
	first, second := strings.Repeat("first key ", 7), strings.Repeat("second key ", 7)
	n, room := startWithVideo(t, "show", map[string]string{"FJ_REQUIRE_SIGNED_URLS": "true", "FJ_SECRET_KEY_BASE": first})
	live := signedPath(t, n.typed(testkit.Doc(t, "docs/guides/hls.md", "Signed URLs", 1)[0]))
	n.playable(room, n.add(room, "hls", map[string]any{"lowLatency": true, "persistent": true}))
	testkit.Within(t, limit, "a segment has video", func() bool {
		playlist := strings.Replace(live, "index.m3u8", mediaPlaylist, 1)
		_, media, _ := n.get(playlist)
		return n.videoSize(playlist) == "160x90" && strings.Contains(media, "#EXTINF")
	})
	n.decodes(live)
	refused := func(path string) {
		t.Helper()
		if status, text, _ := n.get(path); status != http.StatusUnauthorized || !strings.Contains(text, "signed URL") {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
	refused("/hls/show/index.m3u8")
	n.do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
	stored := signedPath(t, n.do(http.MethodPost, "/recording/show/url", "", http.StatusCreated))
	refused("/recording/show/index.m3u8")

	n.Kill(t)
	n.env["FJ_SECRET_KEY_BASE"], n.env["FJ_SECRET_KEY_BASE_OLD"] = second, first
	n.restart()
	n.decodes(stored)
}
