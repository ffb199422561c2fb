package mp4

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/fjord-media/fjord/internal/testkit"
)

// ffmpeg must have nothing to complain about.
func ffmpeg(t *testing.T, input []byte, args string) []byte {
	t.Helper()
	var faults bytes.Buffer
	cmd := exec.Command("ffmpeg", strings.Fields("-v error -threads 1 "+args)...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &faults
	out, err := cmd.Output()
	if err != nil || faults.Len() > 0 {
		t.Fatalf("ffmpeg %s: %v\n%s", args, err, &faults)
	}
	return out
}

// checksums are those of the decoded frames.
func checksums(t *testing.T, video []byte) []string {
	t.Helper()
	return regexp.MustCompile(`0x[0-9a-f]{8}`).FindAllString(string(ffmpeg(t, video, "-err_detect +bitstream+buffer -i - -an -vsync passthrough -enc_time_base -1 -f framecrc -")), -1)
}

// TestRepeatsChangeNoFrame: ffmpeg decodes a video with repeats to the frames of the source, each
// several times.
func TestRepeatsChangeNoFrame(t *testing.T) {
	testkit.NeedTools(t, "ffmpeg")
	for name, options := range map[string]string{
		"baseline":           "-s 64x48 -profile:v baseline",
		"CAVLC with weights": "-s 160x90 -coder 0 -weightp 2 -refs 3",
		"CABAC":              "-s 1280x720 -preset veryfast -refs 3 -slices 3",
		"one macroblock":     "-s 16x16 -x264-params no-deblock=1",
		"interlaced":         "-s 320x180 -flags +ildct",
		"picture order":      "-s 176x144 -bf 1 -x264-params b-adapt=1:b-bias=-100:scenecut=0 -vf noise=alls=90:allf=t",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := testkit.EncodeClip(t, strings.Fields("-f lavfi -i testsrc2=rate=5:duration=4 -c:v libx264 -bf 0 -g 18 -pix_fmt yuv420p "+options+" -f h264 -")...)
			s, units := simulate(t), accessunit.NewAnnexB(bytes.NewReader(source))
			for at := time.Duration(0); ; at += 350 * time.Millisecond {
				unit, err := units.Next()
				if errors.Is(err, io.EOF) {
					break
				} else if err == nil {
					_, err = s.AddVideo(unit, int64(at))
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			s.finish()
			file := s.chunks[0].Header.Data
			for _, c := range s.chunks {
				file = append(file, c.Data...)
			}
			want, got := checksums(t, source), checksums(t, file)
			if len(want) != 20 || len(got) < 55 || !slices.Equal(slices.Compact(got), slices.Compact(want)) {
				t.Errorf("%d frames:\n%v\nwant\n%v", len(got), got, want)
			}
		})
	}
}

func TestFrameThatIsNoReferenceIsItsOwnRepeat(t *testing.T) {
	var r repeater
	unit := [][]byte{{0x01, 0x9a}, {0x01, 0x1b}}
	if r.follow(unit); !slices.EqualFunc(r.repeat(), unit, bytes.Equal) {
		t.Error(r.repeat())
	}
}
