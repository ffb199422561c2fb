//go:build e2e

package components

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// flashLuma lies between the mean luma of a composed frame without a flash, and with one in a tile.
const flashLuma = 50

// playFlashes publishes VP8 at 5 fps that flashes and beeps every 2 s.
func (n *node) playFlashes(room string) component {
	n.t.Helper()
	n.source(room+".webm", "-f", "lavfi", "-i", `color=black:s=160x90:r=5:d=60,drawbox=c=white:t=fill:enable=between(mod(t\,2)\,0.9\,1.3)`,
		"-f", "lavfi", "-i", `aevalsrc=0.5*sin(2*PI*1000*t)*between(mod(t\,2)\,1\,1.2):s=48000:d=60`,
		"-c:v", "libvpx", "-deadline", "realtime", "-g", "10", "-c:a", "libopus", "-compression_level", "0")
	return n.add(room, "file", map[string]any{"filePath": room + ".webm", "loop": true})
}

// playBlue publishes H.264.
func (n *node) playBlue(room string) component {
	n.t.Helper()
	n.source("blue.h264", "-f", "lavfi", "-i", "color=blue:s=160x90:r=5:d=2", "-c:v", "libx264", "-tune", "zerolatency", "-pix_fmt", "yuv420p")
	return n.add(room, "file", map[string]any{"filePath": "blue.h264", "framerate": 5, "loop": true})
}

// inSync reports whether three beeps in a row are within 100 ms of a flash. A stall may cost others.
func inSync(m avsync.Media) bool {
	run := 0
	for _, skew := range m.Skews(flashLuma) {
		if run++; skew.Abs() > 100*time.Millisecond {
			run = 0
		}
		if run == 3 {
			return true
		}
	}
	return false
}

// slowly spaces the attempts of a condition that runs ffmpeg.
func slowly(condition func() bool) func() bool {
	return func() bool {
		time.Sleep(3 * time.Second)
		return condition()
	}
}

// TestTranscodedStream: one VP8 video in a VP8 room, and VP8 beside H.264 in a room of any codec.
//
//fjord:soak transcodes and decodes two streams; CI has TestSeveralPictures
func TestTranscodedStream(t *testing.T) {
	t.Parallel()
	n := start(t)
	for room, config := range map[string]string{"single": `,"videoCodec":"vp8"`, "mixed": ""} {
		n.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q%s}`, room, config))
		if text := n.do(http.MethodPost, "/room/"+room+"/component", `{"type":"hls","options":{"transcode":false}}`, http.StatusBadRequest); text != `{"errors":"Incompatible video codec enforced in room `+room+`"}` {
			t.Errorf("without transcode: %s", text)
		}
		if n.playFlashes(room); room == "mixed" {
			n.playBlue(room)
		}
		n.playable(room, n.add(room, "hls", map[string]any{"transcode": true}))
		testkit.Within(t, limit, "the stream is in sync", slowly(func() bool {
			_, playlist, _ := n.get("/hls/" + room + "/" + mediaPlaylist)
			var data []byte
			for line := range strings.Lines(playlist) {
				name, isHeader := strings.CutPrefix(strings.TrimSpace(line), "#EXT-X-MAP:URI=")
				if name != "" && name[0] != '#' && (!isHeader || data == nil) {
					_, body, _ := n.get("/hls/" + room + "/" + strings.Trim(name, `"`))
					data = append(data, body...)
				}
			}
			name := filepath.Join(t.TempDir(), "stream.mp4")
			if err := os.WriteFile(name, data, 0o600); err != nil {
				t.Fatal(err)
			}
			m := avsync.Decode(t, name)
			t.Log(room, m.Skews(flashLuma))
			return inSync(m)
		}))
		n.do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
	}
}

// TestComposedRecording: the file reaches the bucket and plays in sync, however the recording ends.
func TestComposedRecording(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*node){
		"deleted": func(n *node) { n.do(http.MethodDelete, "/room/talk", "", http.StatusNoContent) },
		"killed":  func(n *node) { n.Kill(n.t); n.restart() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, bucket := start(t), startUnreliable(t, 0)
			n.MustPostRoom(t, `{"roomId":"talk"}`)
			n.add("talk", "recording", map[string]any{"compose": true, "credentials": credentials(&bucket.Bucket, testkit.BucketSecret)})
			n.playFlashes("talk")
			n.playBlue("talk")
			testkit.Within(t, limit, "the growing file is in sync, and the report lists it", slowly(func() bool {
				names, _ := filepath.Glob(filepath.Join(n.resources, "raw_recordings/talk/*/composed.mp4"))
				if len(names) == 0 {
					return false
				}
				report, _ := os.ReadFile(filepath.Join(filepath.Dir(names[0]), "report.json"))
				return strings.Contains(string(report), "composed.mp4") && inSync(avsync.Decode(t, names[0]))
			}))
			end(n)
			var uploaded []string
			testkit.Within(t, limit, "the upload is complete", func() bool {
				uploaded, _ = filepath.Glob(filepath.Join(bucket.Folder, "talk/*/report.json"))
				journals, _ := filepath.Glob(filepath.Join(n.resources, "*/talk/*/upload*.json"))
				return len(uploaded) == 1 && len(journals) == 0
			})
			checkComposed(t, filepath.Dir(uploaded[0]))
		})
	}
}

func checkComposed(t *testing.T, dir string) {
	t.Helper()
	var report struct {
		Tracks map[string]struct{ Type, Encoding string }
	}
	text, _ := os.ReadFile(filepath.Join(dir, "report.json"))
	if err := json.Unmarshal(text, &report); err != nil || len(report.Tracks) != 3 || report.Tracks["composed.mp4"].Encoding != "H264,AAC" {
		t.Errorf("the report is %s", text)
	}
	name := filepath.Join(dir, "composed.mp4")
	m := avsync.Decode(t, name)
	t.Log(m.Skews(flashLuma))
	if !inSync(m) || len(m.Errors) > 0 || slices.ContainsFunc(m.Frames, func(f avsync.Frame) bool { return f.Width != 1920 }) {
		t.Fatalf("skews %v, errors %q, frames %v", m.Skews(flashLuma), m.Errors, m.Frames)
	}
	// The luma of blue is 41, and that of black 16.
	if !slices.ContainsFunc(m.Frames, func(f avsync.Frame) bool { return f.Luma > 19 && f.Luma < 25 }) {
		t.Errorf("no frame has a blue tile: %v", m.Frames)
	}
	decoded := max(m.Frames[len(m.Frames)-1].At, m.AudioStart+float64(len(m.Audio))/avsync.AudioRate)
	duration, err := strconv.ParseFloat(strings.TrimSpace(tool(t, "ffprobe", "-show_entries", "format=duration", "-of", "csv=p=0", name)), 64)
	if err != nil || math.Abs(duration-decoded) > 0.5 {
		t.Errorf("the duration is %.2f s, and %.2f s decode (%v)", duration, decoded, err)
	}
}

func TestComposingWithoutFFmpeg(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg")
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{"FJ_FFMPEG": "off"}}
	n.restart()
	n.MustPostRoom(t, `{"roomId":"vp8","videoCodec":"vp8"}`)
	n.MustPostRoom(t, `{"roomId":"any"}`)
	for _, c := range []struct{ room, body, want string }{
		{"vp8", `{"type":"hls","options":{"transcode":true}}`, "need ffmpeg"},
		{"any", `{"type":"recording","options":{"compose":true}}`, "need ffmpeg"},
		{"any", `{"type":"recording","options":{"format":"msr"}}`, "Incompatible video codec"},
		{"any", `{"type":"recording","options":{"compose":true,"format":"msr"}}`, "must be 'mp4' or 'webm'"},
		{n.room("h264"), `{"type":"recording","options":{"compose":true,"format":"msr"}}`, "Invalid request body"},
	} {
		if text := n.do(http.MethodPost, "/room/"+c.room+"/component", c.body, http.StatusBadRequest); !strings.Contains(text, c.want) {
			t.Errorf("%s in room %s: %s", c.body, c.room, text)
		}
	}
	source := n.playFlashes("any")
	n.problem("any", n.add("any", "hls", map[string]any{"transcode": true}), "video of "+source.ID+" is left out: VP8 must be transcoded, and ffmpeg is not installed")
}
