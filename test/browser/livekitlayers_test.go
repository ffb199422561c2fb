//go:build e2e

package browser

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// ffmpeg gives its output the size of the first frame, and a browser begins with its smallest layer.
func TestLayeredTrackConvertsAtItsFullSize(t *testing.T) {
	overlap(t, light)
	testkit.NeedTools(t, "ffmpeg")
	l := startLiveKit(t, lkSetup{nodes: 1, env: map[string]string{"FJ_COMPONENTS_USED": "recording", "FJ_MIN_FREE_DISK": "0", "FJ_RESOURCES_BASE_PATH": t.TempDir()}})
	backend := l.node(0).As(lkToken("", "", map[string]any{"video": map[string]any{"roomCreate": true, "roomRecord": true}}))
	call := func(method, body string) string {
		status, text, err := backend.Do(http.MethodPost, "/twirp/livekit."+method, body)
		if status != http.StatusOK {
			t.Fatal(method, status, text, err)
		}
		return text
	}
	call("RoomService/CreateRoom", `{"name":"`+l.room+`","egress":{"tracks":{"filepath":"tracks/"}}}`)

	viewer := l.join(t, lkChromium, "viewer", lkJoin{})
	for _, codec := range []string{"vp9", "h264"} {
		p := l.join(t, lkChromium, codec, lkJoin{})
		video, since := p.camera(map[string]any{"codec": codec, "width": 640, "height": 360}), 0
		viewer.until("has shown the largest layer for 3 s", func(v lkView) bool {
			if v.track(video).Height < 360 {
				since = v.track(video).Frames
			}
			return v.track(video).Frames >= since+15
		})
		p.call("leave", nil, nil)
	}

	var list struct {
		Items []struct {
			Status      string
			FileResults []struct{ Location string } `json:"file_results"`
		}
	}
	testkit.Within(t, time.Minute, "both egresses are complete", func() bool {
		err := json.Unmarshal([]byte(call("Egress/ListEgress", "{}")), &list)
		return err == nil && len(list.Items) == 2 && list.Items[0].Status == "EGRESS_COMPLETE" && list.Items[1].Status == "EGRESS_COMPLETE"
	})
	for _, item := range list.Items {
		expectFullSize(t, item.FileResults[0].Location, 640)
	}
}

func expectFullSize(t *testing.T, track string, width int) {
	t.Helper()
	m := avsync.Decode(t, track)
	if len(m.Errors) > 0 || len(m.Frames) < 10 {
		t.Fatalf("%s has %d frames: %q", track, len(m.Frames), m.Errors)
	}
	for i, f := range m.Frames[1:] {
		if f.At <= m.Frames[i].At {
			t.Fatalf("%s has several frames at %.3f s", track, f.At)
		}
	}

	converted := filepath.Join(t.TempDir(), "converted.mp4")
	if out, err := exec.CommandContext(t.Context(), "ffmpeg", "-i", track, converted).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	got := avsync.Decode(t, converted).Frames
	t.Logf("%s has %d frames, and converts to %d", filepath.Base(track), len(m.Frames), len(got))
	if got[0].Width != width {
		t.Errorf("%s converts to a width of %d", track, got[0].Width)
	}
}
