//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// syncScript plays the tracks of whipPage's viewer. It notes for each flash how much later the nearest beep is played.
const syncScript = `<video id="screen1" autoplay></video><script>
const flashes = [], beeps = [];
const note = (list, at) => { if (at - (list.last ?? -1e9) > 500) list.push(at); list.last = at; };
const skews = () => flashes.slice(0, -1).map((f) => beeps.map((b) => b - f).sort((a, b) => Math.abs(a) - Math.abs(b))[0] ?? 500);
function play() {
  screen1.srcObject = new MediaStream(viewer.getReceivers().map((r) => r.track));
  if (new Set(viewer.remoteDescription.sdp.match(/a=msid:\S+/g)).size !== 1) throw new Error("the tracks are in different streams");
  const pen = drawing.getContext("2d", { willReadFrequently: true }), sound = new AudioContext(), meter = sound.createAnalyser(), samples = new Float32Array(512);
  sound.createMediaStreamSource(screen1.srcObject).connect(meter);
  meter.fftSize = samples.length;
  setInterval(() => { meter.getFloatTimeDomainData(samples); if (samples.some((s) => s > 0.1)) note(beeps, performance.now()); }, 5);
  screen1.requestVideoFrameCallback(function frame(now) {
    pen.drawImage(screen1, 0, 0, 1, 1);
    if (pen.getImageData(0, 0, 1, 1).data[0] > 128) note(flashes, now);
    screen1.requestVideoFrameCallback(frame);
  });
}
</script>`

// TestRTMPPlaysInSync: the video has B-frames, so it passes through ffmpeg, and the audio does not.
//
//fjord:soak a busy machine delays the audio in the browser; CI has TestRTMPWithTheEncodingOfOBS
func TestRTMPPlaysInSync(t *testing.T) {
	port := testkit.FreePortText(t)
	node := startNode(t, map[string]string{"FJ_RTMP_PORT": port})
	room := "/room/" + node.MustPostRoom(t, "").ID
	post := func(path string) (created struct {
		Token, StreamKey string
		Peer             struct{ ID string }
	},
	) {
		_, text, err := node.Do(http.MethodPost, room+path, `{"type":"webrtc"}`)
		if err != nil || json.Unmarshal([]byte(text), &struct{ Data any }{&created}) != nil {
			t.Fatal(text, err)
		}
		return created
	}
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, whipPage+syncScript) }))
	defer pages.Close()
	d := openDashboard(t, pages.URL)
	avsync.PublishRTMP(t, "rtmp://127.0.0.1:"+port+"/live/"+post("/peer/"+post("/peer").Peer.ID+"/stream_key").StreamKey)
	testkit.Within(t, mediaLimit, "both tracks are in the room", func() bool {
		_, text, _ := node.Do(http.MethodGet, room, "")
		return strings.Contains(text, `"type":"video"`) && strings.Contains(text, `"type":"audio"`)
	})
	d.do("evaluate", map[string]any{"code": fmt.Sprintf("watch(%q, %q).then(play)", node.API+strings.Replace(room, "room", "whep", 1), post("/peer").Token)}, nil)
	var skews []float64
	defer func() { t.Logf("the audio is later by %.0f ms", skews) }()
	// ITU-R BT.1359 finds audio acceptable from 90 ms before its video to 185 ms after it.
	testkit.Within(t, mediaLimit, "five flashes in a row are in sync", func() bool {
		time.Sleep(200 * time.Millisecond)
		d.do("evaluate", map[string]any{"code": "skews()"}, &skews)
		return len(skews) >= 5 && !slices.ContainsFunc(skews[len(skews)-5:], func(ms float64) bool { return math.Abs(ms) > 90 })
	})
}
