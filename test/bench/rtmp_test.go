//go:build bench && linux

package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

// TestBenchRTMP: two nodes receive the same file at the same time, one from encoders and one from cameras.
// It has H.264 of 2.5 Mbit/s without B-frames, so nothing needs ffmpeg.
func TestBenchRTMP(t *testing.T) {
	const streams = 4
	testkit.NeedTools(t, "ffmpeg")
	ffmpeg, _ := exec.LookPath("ffmpeg")
	for _, c := range []struct {
		name, audio string
		tracks      int
	}{{"video and AAC", "-c:a aac -ac 2 -b:a 160k", 2}, {"video only", "-an", 1}} {
		t.Run(c.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "media.mp4")
			if out, err := exec.Command(ffmpeg, strings.Fields("-v error -f lavfi -i testsrc2=640x360:r=30,noise=alls=20:allf=t -f lavfi -i anoisesrc=r=48000:a=0.2 -t 8 "+
				"-c:v libx264 -preset ultrafast -g 60 -b:v 2500k -pix_fmt yuv420p "+c.audio+" "+file)...).CombinedOutput(); err != nil {
				t.Fatal(err, string(out))
			}
			input, port := []string{"-v", "error", "-re", "-stream_loop", "-1", "-i", file, "-c", "copy"}, testkit.FreePortText(t)
			var nodes [2]*testkit.Fjord
			for i, env := range []map[string]string{{"FJ_RTMP_PORT": port}, {"FJ_COMPONENTS_USED": "rtsp"}} {
				env["FJ_FFMPEG"], env["FJ_RESOURCES_BASE_PATH"] = "off", t.TempDir()
				nodes[i] = testkit.StartFjord(t, testkit.FjordOptions{Env: env}).WaitUp(t)
				nodes[i].MustPostRoom(t, `{"roomId":"bench","videoCodec":"h264"}`)
			}
			var created struct {
				Data struct {
					StreamKey string
					Peer      struct{ ID string }
				}
			}
			post := func(f *testkit.Fjord, path, body string) {
				if status, text, err := f.Do(http.MethodPost, "/room/bench"+path, body); status != http.StatusCreated || json.Unmarshal([]byte(text), &created) != nil {
					t.Fatal(text, err)
				}
			}
			cpu := func() (used [2]float64) {
				before, start := [2]time.Duration{cpuTime(t, nodes[0].Pid), cpuTime(t, nodes[1].Pid)}, time.Now()
				time.Sleep(20 * time.Second)
				for i, f := range nodes {
					used[i] = 100 * float64(cpuTime(t, f.Pid)-before[i]) / float64(time.Since(start)) / streams
				}
				return used
			}
			for range streams {
				post(nodes[0], "/peer", `{"type":"webrtc"}`)
				post(nodes[0], "/peer/"+created.Data.Peer.ID+"/stream_key", "{}")
				testkit.Start(t, testkit.Command{Path: ffmpeg, Args: append(input[:len(input):len(input)], "-f", "flv", "rtmp://127.0.0.1:"+port+"/live/"+created.Data.StreamKey)})
				post(nodes[1], "/component", `{"type":"rtsp","options":{"sourceUri":"`+camera.Start(t, camera.Options{Input: input}).URL()+`"}}`)
			}
			allPublish := func() bool {
				for _, f := range nodes {
					_, text, _ := f.Do(http.MethodGet, "/room/bench", "")
					if strings.Count(text, `"type":"video"`)+strings.Count(text, `"type":"audio"`) != streams*c.tracks {
						return false
					}
				}
				return true
			}
			testkit.Within(t, time.Minute, "all tracks are published", allPublish)
			used := cpu()
			if log := nodes[0].Log() + nodes[1].Log(); !allPublish() || strings.Contains(log, "has a problem") {
				t.Fatal(log)
			}
			row("one stream of "+c.name+": RTMP / RTSP", fmt.Sprintf("%.2f %% / %.2f %% of a core: %.2f", used[0], used[1], used[0]/used[1]), "≤ 1.5")
		})
	}
}
