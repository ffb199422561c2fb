package avsync

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// FrameRate is that of Source.
const FrameRate = 25

// Source has ffmpeg's options for a flash and a beep at the start of each second.
func Source() []string {
	return strings.Fields(`-f lavfi -i color=black:size=160x120:rate=25,drawbox=c=white:t=fill:enable=lt(mod(t\,1)\,0.2)
		-f lavfi -i aevalsrc=lt(mod(t\,1)\,0.2)*sin(2*PI*700*t)/2:s=48000:c=stereo -pix_fmt yuv420p`)
}

// PublishRTMP has ffmpeg send Source with the default encoding of OBS: H.264 High with B-frames and a
// constant bitrate, and AAC in stereo. options are further ones for the output.
func PublishRTMP(t testing.TB, url string, options ...string) *testkit.Process {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	program, _ := exec.LookPath("ffmpeg")
	source := strings.Fields(strings.ReplaceAll(strings.Join(Source(), " "), "-f lavfi", "-re -f lavfi"))
	return testkit.Start(t, testkit.Command{Path: program, Args: slices.Concat([]string{"-v", "error", "-nostdin"}, source, strings.Fields(
		"-c:v libx264 -preset veryfast -profile:v high -bf 2 -g 50 -threads 1 -b:v 300k -maxrate 300k -bufsize 300k -x264-params nal-hrd=cbr -c:a aac -b:a 160k"),
		options, []string{"-f", "flv", url})})
}
