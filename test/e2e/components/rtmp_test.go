//go:build e2e

package components

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

const streamKey = "abcd-secret-stream-key"

// receiveRTMP has ffmpeg accept one connection, and returns a function that decodes its first seconds.
func receiveRTMP(t *testing.T, url string) (decode func()) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "stream.flv")
	server := testkit.Start(t, testkit.Command{Name: "RTMP server", Path: "ffmpeg", Args: strings.Fields(
		"-v warning -nostdin -listen 1 -analyzeduration 500000 -i " + url + " -t 4 -c copy " + name)})
	return func() {
		t.Helper()
		server.WaitExit(t, limit)
		m := avsync.Decode(t, name)
		t.Logf("%d frames, beeps %v, skews %v", len(m.Frames), m.BeepNumbers(), m.Skews(100))
		if len(m.Frames) < 8 || m.Frames[0].Width != 320 || len(m.Beeps()) == 0 || len(m.Flashes(100)) == 0 || len(m.Errors) > 0 || strings.Contains(server.Log(), "Unexpected stream") {
			t.Errorf("the stream is wrong: %q; %s", m.Errors, server.Log())
		}
	}
}

// TestStreamReconnects: ffmpeg decodes the stream before and after a break and a move. A second destination is down.
func TestStreamReconnects(t *testing.T) {
	t.Parallel()
	hooks := newReceiver(t)
	pair := startLiveKit(t, "spanning", "FJ_LIVEKIT_WEBHOOK_URL", hooks.URL+"/all", "FJ_RTMP_ALLOW", "127.0.0.1")
	pair[0].twirp("RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	recorder := pair[0].add("talk", "recording", map[string]any{"format": "mp4"})
	owner, other := recorderFirst(t, pair, "talk")
	owner.do(http.MethodDelete, "/room/talk/component/"+recorder.ID, "", http.StatusNoContent)
	other.publishWHIP("talk", other.person("talk").token, "black", numberedBeeps)
	other.awaitVideo("talk")
	ports := testkit.FreePorts(t, 2)
	url, down := fmt.Sprintf("rtmp://127.0.0.1:%d/live/%s", ports[0], streamKey), fmt.Sprintf("rtmp://127.0.0.1:%d/live/%s", ports[1], streamKey)
	for body, want := range map[string]string{`["rtmp://127.0.0.2/live/` + streamKey + `"]`: "FJ_RTMP_ALLOW", `["http://127.0.0.1/` + streamKey + `"]`: "rtmps://", `"` + url + `"`: "Invalid request body"} {
		if text := other.do(http.MethodPost, "/room/talk/component", `{"type":"rtmp","options":{"urls":`+body+`}}`, http.StatusBadRequest); strings.Contains(text, streamKey) || !strings.Contains(text, want) {
			t.Errorf("%s, want %s", text, want)
		}
	}
	decode, began := receiveRTMP(t, url), time.Now()
	started := other.egress("StartRoomCompositeEgress", fmt.Sprintf(`{"roomName":"talk",%s,"streamOutputs":[{"urls":[%q,%q]}]}`, smallVideo, url, down))
	decode()
	testkit.Within(t, limit, "the component shows the break", func() bool {
		text := other.do(http.MethodGet, "/room/talk", "", http.StatusOK)
		return strings.Contains(text, `"live":false`) && strings.Contains(text, fmt.Sprintf("%d/live/{key}: ", ports[0]))
	})
	receiveRTMP(t, url)()
	owner.Signal(t, syscall.SIGTERM)
	owner.WaitExit(t, limit)
	receiveRTMP(t, url)()
	other.egress("StopEgress", `{"egressId":"`+started.ID+`"}`)
	if info := other.awaitEgress(started.ID, hasStatus("COMPLETE")); len(info.StreamResults) != 2 || info.StreamResults[1].Status != "FAILED" {
		t.Errorf("%+v", info)
	}
	lasted := time.Since(began)
	owner.restart()
	want := []string{"egress_started EGRESS_STARTING", "egress_updated EGRESS_ACTIVE", "egress_ended EGRESS_COMPLETE"}
	if len(hooks.untilEnded(t, "/all first")) > len(want) && lasted > 30*time.Second { // the second destination has failed by then
		want = slices.Insert(want, 1, want[1])
	}
	hooks.expect(t, "/all first", want...)
	if text := other.Log() + other.do(http.MethodGet, "/events", "", http.StatusOK); strings.Contains(text, streamKey) {
		t.Errorf("the key is in the log or the events: %s", text)
	}
}

// TestStreamIsSeenThroughEveryNode: the type rtmp crosses between nodes that route requests.
func TestStreamIsSeenThroughEveryNode(t *testing.T) {
	t.Parallel()
	pair := startLiveKit(t, "transparent")
	pair[0].MustPostRoom(t, `{"roomId":"talk"}`)
	for _, n := range pair {
		c := n.add("talk", "rtmp", map[string]any{"urls": []string{"rtmps://127.0.0.1:" + testkit.FreePortText(t) + "/app/" + streamKey + "?a=" + streamKey}, "width": 240, "height": 136, "framerate": 1})
		for _, asked := range pair {
			var link struct{ Data struct{ URL string } }
			_ = json.Unmarshal([]byte(asked.do(http.MethodPost, "/room/talk/invitation", "{}", http.StatusCreated)), &link)
			_, invitation, _ := strings.Cut(link.Data.URL, "#")
			if info := asked.do(http.MethodPost, "/call/info", `{"invitation":"`+invitation+`"}`, http.StatusOK); !strings.Contains(info, `"streaming":true`) {
				t.Errorf("the call page does not report the stream: %s", info)
			}
			asked.problem("talk", c, "/app/{key}: ")
			if text := asked.do(http.MethodGet, "/room", "", http.StatusOK); !strings.Contains(text, c.ID) || strings.Contains(text+asked.Log(), streamKey) {
				t.Error(text)
			}
		}
		n.do(http.MethodDelete, "/room/talk/component/"+c.ID, "", http.StatusNoContent)
	}
}

// TestStreamOverTLS: MediaMTX takes RTMPS from a node that trusts its certificate, and from no other.
func TestStreamOverTLS(t *testing.T) {
	t.Parallel()
	folder, secure, plain := t.TempDir(), "127.0.0.1:"+testkit.FreePortText(t), "127.0.0.1:"+testkit.FreePortText(t)
	cert, key, config := filepath.Join(folder, "cert.pem"), filepath.Join(folder, "key.pem"), filepath.Join(folder, "mediamtx.yml")
	testkit.WriteCertificate(t, cert, key, 1)
	if err := os.WriteFile(config, fmt.Appendf(nil, "{rtsp: no, hls: no, webrtc: no, srt: no, rtmpEncryption: optional, rtmpAddress: %q, rtmpsAddress: %q, rtmpServerCert: %q, rtmpServerKey: %q, paths: {all: {}}}",
		plain, secure, cert, key), 0o600); err != nil {
		t.Fatal(err)
	}
	server := testkit.Start(t, testkit.Command{Name: "MediaMTX (make deps)", Path: mediaMTX(t), Args: []string{config}})
	options := map[string]any{"urls": []string{"rtmps://" + secure + "/live/" + streamKey}, "width": 320, "height": 180, "keyFrameInterval": 0.5}
	doubting, trusting := startLiveKit(t, "")[0], startLiveKit(t, "", "SSL_CERT_FILE", cert)[0]
	server.WaitLog(t, limit, "RTMPS")
	doubting.problem(doubting.room("talk"), doubting.add("talk", "rtmp", options), "certificate")
	doubting.do(http.MethodDelete, "/room/talk", "", http.StatusNoContent)
	trusting.add(trusting.room("talk"), "rtmp", options)
	server.WaitLog(t, limit, "stream is available|is publishing")
	name := filepath.Join(folder, "read.flv")
	tool(t, "ffmpeg", "-i", "rtmp://"+plain+"/live/"+streamKey, "-t", "1", "-c", "copy", name)
	if m := avsync.Decode(t, name); len(m.Frames) == 0 || m.Frames[0].Width != 320 || len(m.Audio) == 0 {
		t.Errorf("%d frames and %d samples: %q", len(m.Frames), len(m.Audio), m.Errors)
	}
}
