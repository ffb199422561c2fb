//go:build e2e

package components

// Encoders that publish over RTMP with one of Fjord's stream keys.

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

func startRTMP(t *testing.T, env map[string]string) *node {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	n := &node{t: t, resources: t.TempDir(), env: env}
	n.env["FJ_RTMP_PORT"] = testkit.FreePortText(t)
	n.restart()
	return n
}

func (n *node) rtmpURL(key string) string {
	return "rtmp://127.0.0.1:" + n.env["FJ_RTMP_PORT"] + "/live/" + key
}

func (n *node) publishRTMP(key string, options ...string) *testkit.Process {
	return avsync.PublishRTMP(n.t, n.rtmpURL(key), options...)
}

// refusesRTMP expects ffmpeg to print the server's reason.
func (n *node) refusesRTMP(key, reason string) {
	n.t.Helper()
	p := n.publishRTMP(key)
	if p.WaitExit(n.t, limit) == 0 || !strings.Contains(p.Log(), reason) || strings.Contains(n.Log(), key) {
		n.t.Errorf("want %q: %s\n%s", reason, p.Log(), n.Log())
	}
}

// recordsInSync records the room's only publisher, and compares its flashes and beeps.
func (n *node) recordsInSync(room string) {
	n.t.Helper()
	n.awaitVideo(room)
	player := n.playWHEP(room)
	recorder := n.add(room, "recording", map[string]any{"format": "mp4"})
	testkit.Within(n.t, limit, "seven seconds of video arrive", func() bool { return len(player.received()) > 7*avsync.FrameRate })
	player.shows(anyBrightness)
	n.do(http.MethodDelete, "/room/"+room+"/component/"+recorder.ID, "", http.StatusNoContent)
	names := must(filepath.Glob(filepath.Join(n.resources, "raw_recordings", room, "*/*.mp4")))
	if len(names) != 1 {
		n.t.Fatalf("the recording has %q", names)
	}
	m := avsync.Decode(n.t, names[0])
	skews := m.Skews(100)
	n.t.Logf("%d frames, skews %v", len(m.Frames), skews)
	if slices.Sort(skews); len(skews) < 3 || skews[len(skews)/2].Abs() > 80*time.Millisecond || len(m.Errors) > 0 {
		n.t.Errorf("audio and video are out of sync, or damaged: %q", m.Errors)
	}
}

func TestRTMPWithTheEncodingOfOBS(t *testing.T) {
	t.Parallel()
	for name, publish := range map[string]func(*node, string){
		"ffmpeg": func(n *node, key string) { n.publishRTMP(key) },
		"GStreamer": func(n *node, key string) {
			testkit.NeedTools(n.t, "gst-launch-1.0")
			raw := filepath.Join(n.t.TempDir(), "raw.mkv")
			tool(n.t, "ffmpeg", append(avsync.Source(), "-t", "30", "-c:v", "rawvideo", "-c:a", "pcm_s16le", "-ar", "44100", raw)...)
			testkit.Start(n.t, testkit.Command{Path: must(exec.LookPath("gst-launch-1.0")), Args: strings.Fields("filesrc location=" + raw + ` ! matroskademux name=in
				in.video_0 ! queue ! x264enc speed-preset=veryfast bframes=2 b-adapt=false key-int-max=50 threads=1 ! video/x-h264,profile=high ! h264parse ! queue ! out.
				in.audio_0 ! queue max-size-time=0 ! audioconvert ! voaacenc ! aacparse ! queue max-size-time=0 ! out.
				flvmux name=out streamable=true ! rtmp2sink location=` + n.rtmpURL(key))})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startRTMP(t, map[string]string{})
			room := n.room("stage")
			publish(n, n.streamKey(room, n.person(room).id))
			n.recordsInSync(room)
		})
	}
}

func TestRTMPStreamKey(t *testing.T) {
	t.Parallel()
	n := startRTMP(t, map[string]string{"FJ_FFMPEG": "off", "FJ_DRAIN_TIMEOUT": "60"})
	room := n.room("stage")
	studio := n.person(room)
	key := n.streamKey(room, studio.id)
	n.refusesRTMP(studio.token, "invalid stream key")
	n.refusesRTMP(key[:len(key)-4]+"AAAA", "invalid stream key")
	vp8 := n.MustPostRoom(t, `{"videoCodec":"vp8"}`).ID
	n.refusesRTMP(n.streamKey(vp8, n.person(vp8).id), "videoCodec vp8")
	former := n.person(room).id
	formerKey := n.streamKey(room, former)
	n.do(http.MethodDelete, "/room/"+room+"/peer/"+former, "", http.StatusNoContent)
	n.refusesRTMP(formerKey, "peer does not exist")
	stop := n.publishWHIP(room, key, "black", "")
	n.awaitVideo(room)
	n.refusesRTMP(key, "already connected")
	stop()

	n.Kill(t)
	n.restart()
	first := n.publishRTMP(key)
	n.WaitLog(t, limit, "the encoder sends H.264 with B-frames, which needs transcoding: turn off B-frames in the encoder")
	second := n.publishRTMP(key, "-bf", "0")
	first.WaitExit(t, limit)
	player := n.playWHEP(room)
	player.shows(anyBrightness)
	n.send(http.MethodDelete, player.session, player.token, "", "") // so that the drain waits only for the encoder
	if text := n.do(http.MethodGet, "/room/"+room, "", http.StatusOK); !strings.Contains(text, `"metadata":{"client":"RTMP"}`) {
		t.Error(text)
	}
	out, err := exec.Command(testkit.Binary(t), "check", "--ports="+n.API, "--server-api-token="+testkit.Token).CombinedOutput()
	if !strings.Contains(string(out), "open    TCP "+n.env["FJ_RTMP_PORT"]+", for clients") {
		t.Errorf("%v: %s", err, out)
	}

	n.Signal(t, syscall.SIGTERM)
	n.WaitLog(t, limit, `RTMP encoders \(1 in room stage\).*The drain is waiting`)
	n.do(http.MethodDelete, "/room/"+room+"/peer/"+studio.id, "", http.StatusNoContent)
	second.WaitExit(t, limit)
	n.WaitExit(t, limit)
}

// TestRTMPFloodUnderAMemoryCap: without limits, each of these clients would make the server allocate 10 MB.
func TestRTMPFloodUnderAMemoryCap(t *testing.T) {
	t.Parallel()
	n := startRTMP(t, map[string]string{})
	const most = 256 << 20
	if out, err := exec.CommandContext(t.Context(), "prlimit", fmt.Sprint("--pid=", n.Pid), fmt.Sprint("--data=", most)).CombinedOutput(); err != nil {
		t.Fatalf("prlimit: %v: %s", err, out)
	}
	const largeChunks = "\x02\x00\x00\x00\x00\x00\x04\x01\x00\x00\x00\x00\x00\xa0\x00\x00"
	connect := "\x02\x00\x07connect\x00\x00\x00\x00\x00\x00\x00\x00\x00\x03\x00\x03app\x02\x00\x00\x00\x05tcUrl\x02\x00\x00\x00\x00\x09"
	nested := connect + strings.Repeat("\x0a\x00\x00\x00\x01", 64) + "\x05"
	for i := range 600 {
		conn := must(net.Dial("tcp", "127.0.0.1:"+n.env["FJ_RTMP_PORT"]))
		t.Cleanup(func() { _ = conn.Close() })
		message := "\x03\x00\x00\x00\xa0\x00\x00\x14\x00\x00\x00\x00"
		if i%3 > 0 { // the deepest command that is accepted, and then silence
			message = "\x03\x00\x00\x00\x00" + string([]byte{byte(len(nested) >> 8), byte(len(nested))}) + "\x14\x00\x00\x00\x00" + nested
		}
		_ = conn.SetDeadline(time.Now().Add(limit))
		_, _ = conn.Write(slices.Concat(bytes.Repeat([]byte{3}, 3073), []byte(largeChunks+message)))
		if _, err := io.ReadFull(conn, make([]byte, 3073+1)); (err == nil) != (i%3 > 0) {
			t.Fatalf("connection %d: %v", i, err)
		}
	}
	n.WaitLog(t, limit, "Too many RTMP connections are unauthenticated")
	room := n.room("stage")
	n.publishRTMP(n.streamKey(room, n.person(room).id), "-bf", "0")
	n.playWHEP(room).shows(anyBrightness)
}

func TestDocsRTMPEncoder(t *testing.T) {
	commands := testkit.Doc(t, "docs/guides/whip.md", "Publish over RTMP", 2)
	_, printed := followGuide(t, commands[0], testkit.Doc(t, "docs/guides/whip.md", "Publish with OBS", 1))
	settings := regexp.MustCompile(`RTMP server: rtmp://127.0.0.1:1935/live\nStream key: +(\S+)`).FindStringSubmatch(printed)
	if settings == nil {
		t.Fatal(printed)
	}
	testkit.Terminal{Env: []string{"KEY=" + settings[1]}}.Type(t, commands[1])
	(&node{t: t, Fjord: testkit.Reach("http://localhost:5002")}).playWHEP("stage").shows(anyBrightness)
}
