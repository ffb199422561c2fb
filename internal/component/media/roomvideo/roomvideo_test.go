package roomvideo

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

// TestVideoNeverBlanks follows a call from one camera to three and back to none.
func TestVideoNeverBlanks(t *testing.T) {
	t.Parallel()
	room := seatlab.NewRoom(t)
	out := startOutput(t, room, Options{FFmpeg: "ffmpeg"})
	passed := func(f thumbnail) bool { return f.is("red") && f.size.width < 200 }
	red := (&camera{codec: "H264"}).start(room, "red", clip(t, "H264", "red", 900))
	out.await("a single video is passed through", passed)
	blue := (&camera{codec: "VP8"}).start(room, "blue", clip(t, "VP8", "blue", 900))
	out.awaitColors("red", "blue")
	lime := (&camera{codec: "H264", screen: true}).start(room, "lime", clip(t, "H264", "lime", 900))
	out.awaitColors("red", "blue", "lime")
	red.play(clip(t, "H264", "red,scale=192:108,drawbox=w=iw/3:c=white:t=fill", 900))
	blue.play(clip(t, "VP8", "blue,scale=90:120,drawbox=h=ih/2:c=yellow:t=fill", 900))
	out.awaitColors("red", "white", "blue", "yellow", "lime")
	before := out.frames()
	for _, color := range []string{"red", "blue", "lime"} {
		shows := func(f thumbnail) bool { return f.shows(color) }
		if i := slices.IndexFunc(before[slices.IndexFunc(before, shows):], func(f thumbnail) bool { return !shows(f) }); i >= 0 {
			t.Errorf("%s is missing %d frames after it began", color, i)
		}
	}

	red.play(clip(t, "H264", "red", 900))
	_, _ = blue.Stop(), lime.Stop()
	out.await("the last video is passed through again", passed)
	if i := slices.IndexFunc(out.frames()[len(before):], func(f thumbnail) bool { return !f.shows("red") }); i >= 0 {
		t.Errorf("red is missing %d frames after the others left", i)
	}
	_ = red.Stop()
	for range 2 {
		out.await("black continues in the empty room", func(f thumbnail) bool { return f.is("black") })
	}
}

// TestRepublishedTrackKeepsItsPlace: a peer that moves to another node publishes its camera again.
func TestRepublishedTrackKeepsItsPlace(t *testing.T) {
	t.Parallel()
	room := seatlab.NewRoom(t)
	red, lime := clip(t, "H264", "red", 900), clip(t, "H264", "lime", 900)
	moving := (&camera{codec: "H264"}).start(room, "moving", red)
	out := startOutput(t, room, Options{FFmpeg: "ffmpeg", ConstantSize: true, Format: Format{Layout: LayoutSpeaker, size: size{320, 180}}})
	out.awaitColors("red")
	(&camera{codec: "H264"}).start(room, "other", clip(t, "H264", "blue", 900))
	out.awaitColors("red", "blue")
	before := len(out.frames())
	_ = moving.Stop()
	moving = (&camera{codec: "H264"}).start(room, "moving", lime)
	out.awaitColors("lime", "blue")
	for i, f := range out.frames()[before:] {
		if !f.shows("blue") || f.colors["red"]+f.colors["lime"] < thumbnailPixels/2 {
			t.Fatalf("frame %d has the colors %v", i, f.colors)
		}
	}
	_ = moving.Stop()
	out.await("a track that does not return is removed", func(f thumbnail) bool { return f.is("blue") })
}

// TestEveryCodecFromItsOnlyKeyframe: no camera answers a request for another one.
//
//fjord:soak encodes and decodes five codecs in real time
func TestEveryCodecFromItsOnlyKeyframe(t *testing.T) {
	t.Parallel()
	room := seatlab.NewRoom(t)
	out := startOutput(t, room, Options{FFmpeg: "ffmpeg"})
	(&camera{codec: "VP8", deaf: true}).start(room, "VP8", clip(t, "VP8", "red", 1300))
	out.await("a single VP8 video is transcoded", func(f thumbnail) bool { return f.is("red") })
	for codec, color := range map[string]string{"H264": "blue", "VP9": "lime", "AV1": "yellow", "H265": "white"} {
		(&camera{codec: codec, deaf: true}).start(room, codec, clip(t, codec, color, 1300))
	}
	out.awaitColors("red", "blue", "lime", "yellow", "white")
}

//fjord:soak runs 17 decoders
func TestScreenAfterSixteenCameras(t *testing.T) {
	t.Parallel()
	room, red := seatlab.NewRoom(t), clip(t, "H264", "red", 900)
	for i := range maxTiles {
		(&camera{codec: "H264"}).start(room, fmt.Sprint(i), red)
	}
	out := startOutput(t, room, Options{FFmpeg: "ffmpeg"})
	out.awaitColors("red")
	(&camera{codec: "H264", screen: true}).start(room, "screen", clip(t, "H264", "blue", 900))
	out.await("the screen is large", func(f thumbnail) bool { return f.colors["blue"] > thumbnailPixels/2 && f.shows("red") })
	out.awaitProblem("only 16 of the room's 17 videos")
}

func TestProcessesThatDieAreRestarted(t *testing.T) { restartsAfter(t, syscall.SIGKILL) }

//fjord:soak waits for two timeouts in real time
func TestProcessesThatHangAreRestarted(t *testing.T) { restartsAfter(t, syscall.SIGSTOP) }

func restartsAfter(t *testing.T, signal syscall.Signal) {
	t.Parallel()
	room, dir := seatlab.NewRoom(t), t.TempDir()
	program := script(t, `case "$*" in *libx264*) role=encoder;; *) role=decoder;; esac; echo $$ >> `+dir+`/$role; exec ffmpeg "$@"`)
	out := startOutput(t, room, Options{FFmpeg: program})
	(&camera{codec: "VP8"}).start(room, "ann", clip(t, "VP8", `red,drawbox=c=blue:t=fill:enable=mod(n\,2)`, 900))
	for role, problem := range map[string]string{"decoder": "the decoder for the video of ann was restarted", "encoder": "the video encoder was restarted"} {
		killed := ""
		// Under load, the newest process may be one that is about to be replaced anyway.
		testkit.Within(t, limit, "the problem says "+problem, func() bool {
			text, _ := os.ReadFile(dir + "/" + role)
			if strings.Contains(fmt.Sprint(out.Property("problem")), problem) {
				return true
			}
			if string(text) != killed {
				out.awaitColors("red")
				text, _ = os.ReadFile(dir + "/" + role)
				pids := strings.Fields(string(text))
				if pid, err := strconv.Atoi(pids[len(pids)-1]); err == nil {
					_ = syscall.Kill(pid, signal)
				}
				killed = string(text)
			}
			return false
		})
		testkit.Within(t, limit, "the problem is over", func() bool { return !strings.Contains(fmt.Sprint(out.Property("problem")), "restarted") })
		out.awaitColors("blue")
	}
	out.awaitColors("red")
}

// TestSlowMachine gives the encoder at most 1 MB of frames each 0.3 s.
func TestSlowMachine(t *testing.T) {
	t.Parallel()
	room := seatlab.NewRoom(t)
	program := script(t, `case "$*" in *libx264*) exec ffmpeg "$@" < <(exec 2>/dev/null; while [ "$(head -c 1000000 | tee /dev/fd/3 | wc -c)" -gt 0 ]; do sleep 0.3; done 3>&1);; esac; exec ffmpeg "$@"`)
	out := startOutput(t, room, Options{FFmpeg: program})
	(&camera{codec: "VP8"}).start(room, "ann", clip(t, "VP8", "red", 900))
	out.awaitProblem("CPU is too slow")
	out.await("the video continues in a smaller size", func(f thumbnail) bool { return f.is("red") && f.size.width < smallSize().width })
}

func TestWithoutWorkingFFmpeg(t *testing.T) {
	t.Parallel()
	for program, problem := range map[string]string{
		"": "video of blue is left out: VP8 must be transcoded, and ffmpeg is not installed",
		script(t, `echo "Unknown encoder 'libx264'" >&2; exit 1`): "Unknown encoder 'libx264'",
	} {
		room := seatlab.NewRoom(t)
		out := startOutput(t, room, Options{FFmpeg: program})
		(&camera{codec: "VP8"}).start(room, "blue", clip(t, "VP8", "blue", 5))
		(&camera{codec: "H264"}).start(room, "red", clip(t, "H264", "red", 900))
		out.awaitProblem(problem)
		out.awaitColors("red")
		_ = out.Stop()
	}
}
