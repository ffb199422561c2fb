//go:build e2e

package endurance

import (
	"encoding/binary"
	"fmt"
	"math"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

const (
	frameRate    = 5
	cameraWidth  = 64 // the encoder's video has another
	voiceHertz   = 500
	encoderHertz = 900
)

// media are encoded once, so that the publishers need little CPU.
type media struct {
	voice    [][]byte // a second of Opus
	keyframe []byte   // an RTP payload with a whole frame of H.264
	clip     string   // a file with H.264 and AAC
}

func encodeMedia(t *testing.T) media {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	tone := make(sounds.Clip, sounds.Rate)
	for i := range tone {
		tone[i] = float32(math.Sin(2*math.Pi*voiceHertz*float64(i)/sounds.Rate) / 8)
	}
	video := func(width int) string {
		return fmt.Sprintf("-v error -f lavfi -i color=gray:size=%dx48:rate=%d ", width, frameRate)
	}
	clip := filepath.Join(t.TempDir(), "clip.mp4")
	tool(t, "ffmpeg", video(2*cameraWidth)+fmt.Sprintf("-f lavfi -i sine=%d:r=48000 -t 16 -c:v libx264 -profile:v baseline -g %d -c:a aac -b:a 32k", encoderHertz, frameRate), clip)
	frame := tool(t, "ffmpeg", video(cameraWidth)+"-frames:v 1 -c:v libx264 -profile:v baseline -bsf:v filter_units=remove_types=6 -f h264", "-")
	keyframe := []byte{0x78} // STAP-A
	for _, unit := range strings.Split(frame, "\x00\x00\x01")[1:] {
		unit = strings.TrimRight(unit, "\x00")
		keyframe = append(binary.BigEndian.AppendUint16(keyframe, uint16(len(unit))), unit...)
	}
	return media{tone.Opus(t), keyframe, clip}
}

func tool(t *testing.T, program, options, file string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(program, append(strings.Fields(options), file)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s %s: %v: %s", program, options, file, err, &stderr)
	}
	return string(out)
}

// recordedFrames decodes the camera's video in all parts of a room's recording.
func (l *lab) recordedFrames(room string) (frames int) {
	for _, n := range l.Nodes {
		files, err := filepath.Glob(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "raw_recordings", room, "*", "*.mp4"))
		check(l.t, err)
		for _, file := range files {
			var width, count int
			// A file without video has no such line.
			_, _ = fmt.Sscanf(tool(l.t, "ffprobe", "-v error -select_streams v -count_frames -show_entries stream=width,nb_read_frames -of csv=p=0", file), "%d,%d", &width, &count)
			if width == cameraWidth {
				frames += count
			}
		}
	}
	return frames
}
