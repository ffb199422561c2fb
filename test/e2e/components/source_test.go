//go:build e2e

package components

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

// TestCameraComesBack: whatever happens to a camera, its tracks stay, and viewers see it
// again once it is back: over UDP, or over TCP when that is all it has.
func TestCameraComesBack(t *testing.T) {
	t.Parallel()
	cam, n := camera.Start(t, camera.Options{UDP: true, Password: "a@b#c/d", Sound: "pcm_alaw", Rate: 8000}), start(t)
	room := n.room("yard")
	uri := strings.Replace(cam.URL(), "://", "://admin:a@b#c/d@", 1)
	c := n.add(room, "rtsp", map[string]any{"sourceUri": " " + strings.Replace(uri, "rtsp", "RTSP", 1), "reconnectDelay": 200})
	if shown := fmt.Sprint(c.Properties["sourceUri"]); strings.Contains(shown, "a@b") || !strings.Contains(shown, "admin:********@") {
		t.Errorf("shows %s", shown)
	}
	v := n.viewer(room)
	moves := func(what string) {
		t.Helper()
		video, audio := v.seen("video"), v.seen("audio")
		testkit.Within(t, limit, what, func() bool { return v.seen("video") > video+20 && v.seen("audio") > audio+20 })
	}
	moves("the viewer sees and hears")
	was, _ := n.component(room, c.ID)
	cam.Close()
	cam.Look()
	moves("after the camera was blind")
	cam.PullOut()
	cam.SetUDP(false)
	cam.PlugIn()
	cam.Look()
	moves("after it was without power, over TCP")
	if now, ok := n.component(room, c.ID); !ok || !slices.Equal(now.Tracks, was.Tracks) || len(now.Tracks) != 2 {
		t.Errorf("tracks were %v and are %v", was.Tracks, now.Tracks)
	}
	n.do(http.MethodDelete, "/room/"+room+"/component/"+c.ID, "", http.StatusNoContent)
	if strings.Contains(n.Log(), "a@b#c") {
		t.Error("the password is in the log")
	}
}

// TestFiles: a file is played once, in real time and whole, and its component is gone.
func TestFiles(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.source("bars.h264", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=30:duration=4", "-c:v", "libx264", "-bf", "0", "-pix_fmt", "yuv420p", "-g", "30")
	n.source("tone.ogg", "-f", "lavfi", "-i", "sine=frequency=700:duration=4", "-c:a", "libopus")
	room := n.room("cinema")
	v := n.viewer(room)
	testkit.Within(t, limit, "the viewer is there", func() bool { return v.ID() != "" })
	began := time.Now()
	video, audio := n.add(room, "file", map[string]any{"filePath": "/bars.h264"}), n.add(room, "file", map[string]any{"filePath": "tone.ogg"})
	if video.Properties["framerate"] != 30.0 || audio.Properties["framerate"] != nil || video.Properties["filePath"] != "/bars.h264" {
		t.Errorf("properties %v, %v", video.Properties, audio.Properties)
	}
	testkit.Within(t, limit, "both are over", func() bool {
		_, plays := n.component(room, video.ID)
		_, sounds := n.component(room, audio.ID)
		return !plays && !sounds
	})
	if took := time.Since(began); took < 3900*time.Millisecond {
		t.Errorf("4 s took %v", took)
	}
	// The viewer begins with the key frame after it is connected: usually within a second.
	for kind, want := range map[string]struct{ least, perSecond float64 }{"video": {80, 30}, "audio": {100, 50}} {
		testkit.Within(t, limit, "the viewer has the rest of the "+kind, func() bool {
			seen := float64(v.seen(kind))
			return seen > 0 && seen >= want.least-want.perSecond*max(0, v.delay(kind, began).Seconds()-1)
		})
	}
	if frames, packets := v.seen("video"), v.seen("audio"); frames > 120 || packets > 202 {
		t.Errorf("saw %d of 120 frames, heard %d of 200 packets", frames, packets)
	}
	if strings.Contains(n.Log(), "crashed") {
		t.Error("a component crashed")
	}
}

// TestRefusals: what cannot work is refused at once, in the words of the original.
func TestRefusals(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.source("bars.h264", "-f", "lavfi", "-i", "testsrc2=size=64x64:rate=5:duration=1", "-c:v", "libx264", "-pix_fmt", "yuv420p")
	n.source("tone.ogg", "-f", "lavfi", "-i", "sine=duration=1", "-c:a", "libopus")
	n.source("notes.txt", "-f", "lavfi", "-i", "sine=duration=1", "-f", "framecrc")
	room, plain := n.room("h264"), n.MustPostRoom(t, `{"roomId":"plain"}`).ID
	n.add(room, "hls", nil)
	for _, c := range []struct {
		room, body string
		status     int
		text       string
	}{
		{"nowhere", `{"type":"file","options":{"filePath":"bars.h264"}}`, 404, "Room nowhere does not exist"},
		{room, `{"options":{}}`, 400, "Invalid request body structure"},
		{room, `{"type":"tape"}`, 400, "Invalid component type"},
		{room, `{"type":"sip"}`, 400, "Components of type sip are disabled on this Fishjam"},
		{plain, `{"type":"hls"}`, 400, "Incompatible video codec enforced in room plain"},
		{plain, `{"type":"rtsp","options":{"sourceUri":"rtsp://x"}}`, 400, "Incompatible video codec enforced in room plain"},
		{room, `{"type":"hls"}`, 400, "Reached hls components limit in room h264"},
		{room, `{"type":"file"}`, 400, `Required field "filePath" missing`},
		{room, `{"type":"file","options":{"filePath":"none.ogg"}}`, 404, "File not found"},
		{room, `{"type":"file","options":{"filePath":"../../etc/passwd"}}`, 400, "Invalid file path"},
		{room, `{"type":"file","options":{"filePath":"notes.txt"}}`, 400, "Unsupported file type"},
		{room, `{"type":"file","options":{"filePath":"bars.h264","framerate":0}}`, 400, "Invalid framerate passed"},
		{room, `{"type":"file","options":{"filePath":"tone.ogg","framerate":20}}`, 400, "Attempted to set framerate for audio component which is not supported."},
		{room, `{"type":"rtsp"}`, 400, `Required field "sourceUri" missing`},
		{room, `{"type":"rtsp","options":{"sourceUri":"http://camera/1"}}`, 400, "Invalid source URI: it has to begin with rtsp:// or rtsps://"},
		{room, `{"type":"rtsp","options":{"sourceUri":"rtsp:///1"}}`, 400, "Invalid source URI: it names no host"},
	} {
		if got := n.do(http.MethodPost, "/room/"+c.room+"/component", c.body, c.status); got != fmt.Sprintf(`{"errors":%q}`, c.text) {
			t.Errorf("%s: %s", c.body, got)
		}
	}
}

func TestCameraInARoomWithoutACodec(t *testing.T) {
	t.Parallel()
	cam, n := camera.Start(t, camera.Options{}), start(t)
	n.do(http.MethodPost, "/room", `{"roomId":"weekly"}`, http.StatusCreated)
	n.add("weekly", "rtsp", map[string]any{"sourceUri": cam.URL(), "anyCodec": true})
	v := n.viewer("weekly")
	testkit.Within(t, limit, "the viewer receives video", func() bool { return v.seen("video") > 20 })
}
