//go:build e2e

package browser

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestDashboardComponents: a file and a stream are added to a room by clicks, the stream
// plays in the page, and so does the recording that is left of it. The node requires signed URLs.
//
//fjord:soak a further test of the dashboard
func TestDashboardComponents(t *testing.T) {
	overlap(t, light)
	resources := t.TempDir()
	sources := filepath.Join(resources, "file_component_sources")
	testkit.NeedTools(t, "ffmpeg")
	if err := os.MkdirAll(sources, 0o755); err != nil {
		t.Fatal(err)
	}
	testkit.EncodeClip(t, "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=15:duration=60", "-c:v", "libx264",
		"-preset", "ultrafast", "-tune", "zerolatency", "-g", "15", "-pix_fmt", "yuv420p", filepath.Join(sources, "bars.h264"))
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
	d.says("#component-fault", "File not found. The file's name is relative", "FJ_RESOURCES_BASE_PATH")
	d.do("fill", map[string]any{"selector": "#file-path", "text": "bars.h264"}, nil)
	d.click("Add")
	d.says("#rooms", "File plays", "bars.h264")
	choose("rtsp", `document.querySelector("#camera-uri").value = "rtsp://127.0.0.1:9/none"`)
	d.click("Add")
	d.says("#rooms", "Camera", "connection refused")
	choose("hls", `document.querySelector("#hls-keep").checked = true`)
	d.click("Add")
	d.says("#rooms", "Stream live", "Watch")
	choose("hls", "")
	d.click("Add")
	d.says("#component-fault", "The room has a stream already.")
	d.click("Cancel")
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
	d.agree()
	d.click("End the room")
	d.says("#rooms", "No rooms yet")
	d.part("recordings")
	d.says("#streams", "stage")
	d.click("Play the stream")
	moves("the recording plays in the page")
}
