//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

// player is a page with a player, hls.js, that counts what goes wrong.
const player = `<!doctype html><title>player</title><video id="video" muted autoplay playsinline></video><script src="/hls.js"></script><script>
globalThis.faults = [];
const hls = new Hls({ lowLatencyMode: true });
hls.on(Hls.Events.ERROR, (_, e) => { if (e.fatal) faults.push(e.details); });
hls.loadSource(%q);
hls.attachMedia(video);
</script>`

// TestHLSPlayer: the picture and the sound of a camera play in a browser, a few seconds
// after they were seen.
func TestHLSPlayer(t *testing.T) {
	cam := camera.Start(t, camera.Options{Sound: "libopus"})
	node := startNode(t, map[string]string{"FJ_COMPONENTS_USED": "hls,rtsp", "FJ_RESOURCES_BASE_PATH": t.TempDir()})
	room := node.MustPostRoom(t, `{"videoCodec":"h264"}`).ID
	for _, body := range []string{`{"type":"rtsp","options":{"sourceUri":"` + cam.URL() + `"}}`, `{"type":"hls","options":{"lowLatency":true}}`} {
		if status, text, err := node.Do(http.MethodPost, "/room/"+room+"/component", body); err != nil || status != http.StatusCreated {
			t.Fatal(status, text, err)
		}
	}
	folder := node.API + "/hls/" + room + "/"
	stream := folder + "index.m3u8"
	testkit.Within(t, 2*mediaLimit, "the stream has a first segment", func() bool {
		answer, err := http.Get(folder + "muxed_segment_0_g2QABXZpZGVv.m4s")
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		return answer.StatusCode == http.StatusOK
	})
	packages := modules(t)
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hls.js" {
			http.ServeFile(w, r, filepath.Join(packages, "node_modules", "hls.js", "dist", "hls.min.js"))
			return
		}
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, player, stream)
	}))
	defer pages.Close()
	d := openDashboard(t, pages.URL)
	var now struct {
		Time, Latency        float64
		Frames, Dropped, Ear int
		Faults               []string
	}
	look := func() {
		d.do("evaluate", map[string]any{"code": `({ Time: video.currentTime, Latency: hls.latency, Faults: faults,
			Frames: video.getVideoPlaybackQuality().totalVideoFrames, Dropped: video.getVideoPlaybackQuality().droppedVideoFrames,
			Ear: video.webkitAudioDecodedByteCount })`}, &now)
	}
	testkit.Within(t, 2*mediaLimit, "ten seconds play", func() bool {
		look()
		time.Sleep(100 * time.Millisecond)
		return now.Frames > 150 || len(now.Faults) > 0
	})
	t.Logf("%+v", now)
	if len(now.Faults) > 0 || now.Dropped > now.Frames/4 || now.Ear == 0 {
		t.Error("it does not play well")
	}
	if now.Latency > 10 {
		t.Errorf("%v s behind", now.Latency)
	}
}

// TestDashboardComponents: a file and a stream are added to a room by clicks, the stream
// plays in the page, and so does the recording that is left of it. The node requires signed URLs.
func TestDashboardComponents(t *testing.T) {
	overlap(t, light)
	resources := t.TempDir()
	sources := filepath.Join(resources, "file_component_sources")
	testkit.NeedTools(t, "ffmpeg")
	if err := os.MkdirAll(sources, 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=15:duration=60", "-c:v", "libx264",
		"-preset", "ultrafast", "-tune", "zerolatency", "-g", "15", "-pix_fmt", "yuv420p", filepath.Join(sources, "bars.h264")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	node := startNode(t, map[string]string{"FJ_COMPONENTS_USED": "hls,file,rtsp", "FJ_RESOURCES_BASE_PATH": resources, "FJ_REQUIRE_SIGNED_URLS": "true"})
	node.MustPostRoom(t, `{"roomId":"stage","videoCodec":"h264"}`)
	d := openDashboard(t, node.API+"/dashboard")
	d.fill(testkit.Token)
	d.part("rooms")
	d.says("#rooms", "stage", "No peers.")
	choose := func(kind string, then string) {
		d.click("Add a camera or a stream")
		d.do("evaluate", map[string]any{"code": `(() => { const kind = document.querySelector("#component-type"); kind.value = "` + kind + `"; kind.onchange(); ` + then + ` })()`}, nil)
	}
	choose("file", `document.querySelector("#file-path").value = "none.h264"`)
	d.shoot("component", 390, 844, "light")
	d.click("Add")
	d.says("#component-fault", "File not found")
	d.do("fill", map[string]any{"selector": "#file-path", "text": "bars.h264"}, nil)
	d.click("Add")
	d.says("#rooms", "File plays", "bars.h264")
	choose("rtsp", `document.querySelector("#camera-uri").value = "rtsp://127.0.0.1:9/none"`)
	d.click("Add")
	d.says("#rooms", "Camera", "connection refused")
	choose("hls", `document.querySelector("#hls-keep").checked = true`)
	d.click("Add")
	d.says("#rooms", "Stream live", "Watch")
	moves := func(what string) {
		t.Helper()
		var frames int
		var fault string
		testkit.Within(t, dashLimit, what, func() bool {
			if d.do("evaluate", map[string]any{"code": `document.querySelector("#player-fault").textContent`}, &fault); fault != "" {
				t.Fatal(fault)
			}
			d.do("evaluate", map[string]any{"code": `document.querySelector("#player-video").getVideoPlaybackQuality().totalVideoFrames`}, &frames)
			time.Sleep(100 * time.Millisecond)
			return frames > 30
		})
	}
	d.click("Watch")
	moves("the stream plays in the page")
	d.says("#player", "/hls/stage/signed/", "valid until")
	d.shoot("watch", 1280, 900, "dark")
	d.click("Close")
	d.click("End the room")
	d.says("#recordings-section", "stage")
	d.click("Play")
	moves("the recording plays in the page")
}
