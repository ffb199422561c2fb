//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// whipPage publishes a drawing by WHIP, and watches it by WHEP.
const whipPage = `<!doctype html><title>WHIP</title><canvas id="drawing" width="320" height="180"></canvas><script>
async function exchange(connection, url, token) {
  await connection.setLocalDescription();
  const answer = await fetch(url, { method: "POST", body: connection.localDescription.sdp,
    headers: { Authorization: "Bearer " + token, "Content-Type": "application/sdp" } });
  const text = await answer.text();
  if (!answer.ok) throw new Error(answer.status + " " + text);
  await connection.setRemoteDescription({ type: "answer", sdp: text });
  return new URL(answer.headers.get("Location"), answer.url).href;
}
async function publish(url, token) {
  const pen = drawing.getContext("2d"), sound = new AudioContext(), tone = sound.createOscillator(), microphone = sound.createMediaStreamDestination();
  setInterval(() => { pen.fillStyle = "hsl(" + performance.now() / 10 + " 80% 50%)"; pen.fillRect(0, 0, 320, 180); }, 50);
  tone.connect(microphone); tone.start();
  globalThis.publisher = new RTCPeerConnection();
  for (const track of [...drawing.captureStream(20).getTracks(), ...microphone.stream.getTracks()]) publisher.addTransceiver(track, { direction: "sendonly" });
  return exchange(publisher, url, token);
}
async function watch(url, token) {
  globalThis.viewer = new RTCPeerConnection();
  for (const kind of ["video", "audio"]) viewer.addTransceiver(kind, { direction: "recvonly" });
  return exchange(viewer, url, token);
}
async function received() {
  const counts = { frames: 0, sound: 0 };
  for (const s of (await viewer.getStats()).values()) {
    if (s.type === "inbound-rtp") { counts.frames += s.framesDecoded ?? 0; counts.sound += s.kind === "audio" ? s.packetsReceived : 0; }
  }
  return counts;
}
</script>`

// TestWHIPInBrowser: a page of another site publishes and watches with nothing but what the
// browser has.
func TestWHIPInBrowser(t *testing.T) {
	overlap(t, light)
	node := startNode(t, nil)
	room := node.MustPostRoom(t, "").ID
	token := func() (text string) {
		var added struct{ Data struct{ Token string } }
		status, text, err := node.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
		if err != nil || status != http.StatusCreated || json.Unmarshal([]byte(text), &added) != nil {
			t.Fatal(status, text, err)
		}
		return added.Data.Token
	}
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = io.WriteString(w, whipPage)
	}))
	defer pages.Close()
	d := openDashboard(t, pages.URL)
	var session string
	publisher := token()
	d.do("evaluate", map[string]any{"code": fmt.Sprintf("publish(%q, %q)", node.API+"/whip/"+room, publisher)}, &session)
	testkit.Within(t, mediaLimit, "both tracks are in the room", func() bool {
		_, text, err := node.Do(http.MethodGet, "/room/"+room, "")
		var now struct {
			Data struct{ Peers []struct{ Tracks []any } }
		}
		return err == nil && json.Unmarshal([]byte(text), &now) == nil && len(now.Data.Peers) == 1 && len(now.Data.Peers[0].Tracks) == 2
	})
	d.do("evaluate", map[string]any{"code": fmt.Sprintf("watch(%q, %q)", node.API+"/whep/"+room, token())}, nil)
	testkit.Within(t, mediaLimit, "picture and sound arrive", func() bool {
		var counts struct{ Frames, Sound int }
		d.do("evaluate", map[string]any{"code": "received()"}, &counts)
		time.Sleep(100 * time.Millisecond)
		return counts.Frames > 20 && counts.Sound > 50
	})
	var status int
	d.do("evaluate", map[string]any{"code": fmt.Sprintf(`fetch(%q, { method: "DELETE", headers: { Authorization: "Bearer " + %q } }).then((a) => a.status)`, session, publisher)}, &status)
	if status != http.StatusOK {
		t.Errorf("DELETE: %d", status)
	}
}
