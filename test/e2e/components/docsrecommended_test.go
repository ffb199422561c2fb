//go:build e2e

package components

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// recommendedServer starts a server from fjord init, with the settings that a guide adds.
func recommendedServer(t *testing.T, added ...string) (apiShell, *node) {
	t.Helper()
	testkit.NeedTools(t, "jq", "ffmpeg", "ffprobe")
	terminal, server := testkit.Terminal{}.ServeRecommended(t, added...)
	return apiShell{t: t, terminal: terminal}, &node{t: t, Fjord: server, client: http.DefaultClient}
}

// watchStream follows the guide on HLS, and returns the status of a player without a signed URL.
func watchStream(shell apiShell, n *node) (unsigned int) {
	t := shell.t
	t.Helper()
	shell.run(testkit.Doc(t, "docs/guides/hls.md", "Start the stream", 3)...)
	n.publishWHIP("show", n.person("show").token, "white", "-g 25")
	shell.await("fjord api GET /room/show", `"playable":true`)

	link, err := url.Parse(strings.TrimSpace(shell.run(testkit.Doc(t, "docs/guides/hls.md", "Watch it", 1)...)))
	if err != nil {
		t.Fatal(err)
	}
	status, playlist, _ := n.get(link.Path)
	if status != http.StatusOK || !strings.HasPrefix(playlist, "#EXTM3U") {
		t.Errorf("%s: %d %s", link, status, playlist)
	}

	unsigned, _, _ = n.get("/hls/show/index.m3u8")
	return unsigned
}

func TestDocsHLS(t *testing.T) {
	t.Run("fjord init", func(t *testing.T) {
		if status := watchStream(recommendedServer(t)); status != http.StatusUnauthorized {
			t.Errorf("the room's id alone gets %d", status)
		}
	})
	t.Run("development", func(t *testing.T) {
		shell, _ := followGuide(t, testkit.Doc(t, "docs/reference/config.md", "Development mode", 4)[0], nil)
		n := &node{t: t, Fjord: testkit.Reach("http://localhost:5002"), client: http.DefaultClient}
		if status := watchStream(shell, n); status != http.StatusOK {
			t.Errorf("the room's id alone gets %d", status)
		}
	})
}

func TestDocsS3(t *testing.T) {
	bucket := testkit.StartBucket(t)
	check := testkit.Doc(t, "docs/guides/s3.md", "Configure the bucket", 1)[0]
	serve := func(t *testing.T, secret string) (apiShell, *node) {
		t.Helper()
		return recommendedServer(t, testkit.Block(t, "docs/guides/s3.md", "Configure the bucket", "env"),
			"FJ_S3_ENDPOINT="+bucket.URL, "FJ_S3_REGION=us-east-1", "FJ_S3_BUCKET="+testkit.BucketName,
			"FJ_S3_ACCESS_KEY_ID="+testkit.BucketKey, `FJ_S3_SECRET_ACCESS_KEY="`+secret+`"`)
	}

	t.Run("wrong secret", func(t *testing.T) {
		shell, _ := serve(t, "mistyped")
		var printed string
		testkit.Within(t, limit, "the check fails", func() bool {
			p := shell.terminal.Type(t, check)
			status := p.WaitExit(t, limit)
			printed = p.Log()
			return status != 0
		})
		if shown := testkit.Block(t, "docs/guides/s3.md", "Configure the bucket", "text"); !strings.Contains(printed, shown) {
			t.Errorf("the guide shows:\n%s\nThe check prints:\n%s", shown, printed)
		}
	})

	t.Run("upload", func(t *testing.T) {
		shell, n := serve(t, testkit.BucketSecret)
		shell.terminal.Run(t, check)
		shell.run(testkit.Doc(t, "docs/guides/recording.md", "Start a meeting", 1)...)
		n.publishWHIP("standup", n.person("standup").token, "white", "")
		shell.run(testkit.Doc(t, "docs/guides/recording.md", "Start the recording", 1)...)
		shell.await(`fjord api GET /local-recording | jq '.data.recordings[]?.files[]? | select(.size > 20000) | .name'`, "composed.mp4")
		shell.run(testkit.Doc(t, "docs/guides/recording.md", "Stop the recording", 1)...)

		var files []string
		testkit.Within(t, limit, "the meeting file is in the bucket", func() bool {
			files, _ = filepath.Glob(filepath.Join(bucket.Folder, "meetings/standup/part_*/meeting.mp4"))
			return len(files) == 1
		})
		frames := tool(t, "ffmpeg", "-i", files[0], "-map", "0:v", "-frames:v", "5", "-f", "framecrc", "-")
		if strings.Count(frames, "\n0,") != 5 {
			t.Errorf("the uploaded file has these frames: %s", frames)
		}
	})
}

// A server that keeps LiveKit's ports takes the application's keys, sends its webhooks, and records with no further setting.
func TestDocsSwitchFromLiveKit(t *testing.T) {
	const guide = "docs/start/migrate-from-livekit.md"
	if typed := testkit.Doc(t, "docs/start/migrate-from-livekit.md", "Switch the server", 1)[0]; typed != "fjord init call.example.com" {
		t.Fatalf("recommendedServer does not type %s", typed)
	}

	var started atomic.Bool
	backend := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), "egress_started") {
			started.Store(true)
		}
	}))
	t.Cleanup(backend.Close)

	own := strings.NewReplacer("key: secret", "first: "+firstSecret, "https://app.example.com", backend.URL, "call.example.com", "127.0.0.1:7880")
	_, n := recommendedServer(t,
		own.Replace(testkit.Block(t, guide, "Switch the server", "env")),
		own.Replace(testkit.Block(t, guide, "Keep your proxy and LiveKit's ports", "env")))
	if !testkit.PortOpen(nil, "127.0.0.1:7881") {
		t.Error("clients without UDP have no port")
	}

	n.twirp("RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	n.twirp("Egress/StartRoomCompositeEgress", `{"room_name":"talk","audio_only":true,"file_outputs":[{"filepath":"talk.ogg"}]}`, http.StatusOK)
	testkit.Within(t, limit, "the backend gets egress_started", started.Load)
}
