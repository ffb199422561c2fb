//go:build e2e

package components

// RTMP encoders whose keyframes are rare, or whose frame size changes.

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// TestMeetingFileBeginsBetweenKeyframes: the encoder's only keyframe is older than the recording.
func TestMeetingFileBeginsBetweenKeyframes(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "", "FJ_RTMP_PORT", testkit.FreePortText(t))[0]
	n.publishRTMP(n.streamKey(n.room("talk"), n.person("talk").id), "-bf", "0", "-g", "9999", "-sc_threshold", "0", "-vf", "drawbox=c=white:t=fill")
	n.awaitVideo("talk")
	player := n.playWHEP("talk")
	testkit.Within(t, limit, "two seconds of video arrive", func() bool { return len(player.received()) > 2*avsync.FrameRate })
	n.add("talk", "recording", map[string]any{"meetingFile": true, "width": 240, "height": 136, "framerate": 4})
	testkit.Within(t, limit, "the composed file has a white frame", func() bool {
		time.Sleep(time.Second) // each attempt runs ffmpeg, which fails while the file has no frame
		names := must(filepath.Glob(n.resources + "/kept_recordings/talk/*/composed.mp4"))
		if len(names) == 0 {
			return false
		}
		luma, _ := exec.CommandContext(t.Context(), "ffmpeg", "-v", "quiet", "-i", names[0], "-vf", "scale=1:1", "-pix_fmt", "gray", "-f", "rawvideo", "-").Output()
		return slices.ContainsFunc(luma, func(mean byte) bool { return mean > 100 })
	})
}

func TestTranscodedEncoderChangesItsSize(t *testing.T) {
	t.Parallel()
	n := startRTMP(t, map[string]string{"FJ_MAX_TRANSCODERS": "1"})
	folder, list := t.TempDir(), ""
	for _, clip := range []string{"s=64x36:d=2", "s=36x64:d=90"} {
		name := clip[2:7] + ".ts"
		testkit.EncodeClip(t, append(strings.Fields("-f lavfi -i testsrc=r=10:"+clip+" -pix_fmt yuv420p -c:v libx264 -preset veryfast -g 10"), filepath.Join(folder, name))...)
		list += "file " + name + "\n"
	}
	if err := os.WriteFile(filepath.Join(folder, "list"), []byte(list), 0o600); err != nil {
		t.Fatal(err)
	}
	key := n.streamKey(n.room("stage"), n.person("stage").id)
	n.add("stage", "recording", map[string]any{"format": "mp4"})
	testkit.Start(t, testkit.Command{Path: "ffmpeg", Args: []string{"-v", "error", "-nostdin", "-re", "-f", "concat", "-i", filepath.Join(folder, "list"), "-c", "copy", "-f", "flv", n.rtmpURL(key)}})
	testkit.Within(t, limit, "the recording has a portrait frame", func() bool {
		time.Sleep(time.Second) // each attempt runs ffprobe, which fails while the file has no frame
		names := must(filepath.Glob(n.resources + "/raw_recordings/stage/*/*.mp4"))
		if len(names) == 0 {
			return false
		}
		sizes, _ := exec.CommandContext(t.Context(), "ffprobe", "-v", "quiet", "-select_streams", "v", "-show_entries", "frame=width,height", "-of", "csv", names[0]).Output()
		return strings.Contains(string(sizes), "frame,36,64")
	})
}
