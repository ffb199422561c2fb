//go:build e2e

package browser

import (
	"fmt"
	"math"
	"math/cmplx"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// content describes a file by its streams, and by the tones and videos of livekit/trackegress.mjs that it has.
func content(t *testing.T, name string) string {
	t.Helper()
	m := avsync.Decode(t, name)
	if len(m.Errors) > 0 {
		t.Errorf("%s: %q", name, m.Errors)
	}
	found := probeCodecs(t, name)

	for _, hertz := range []float64{500, 900} {
		var heard int // tenths of a second
		for piece := range slices.Chunk(m.Audio, avsync.AudioRate/10) {
			var sum complex128
			for i, sample := range piece {
				sum += cmplx.Rect(float64(sample), 2*math.Pi*hertz*float64(i)/avsync.AudioRate)
			}
			if cmplx.Abs(sum) > 1000*avsync.AudioRate/10 {
				heard++
			}
		}
		if heard >= 10 {
			found = append(found, fmt.Sprint(hertz, "Hz"))
		}
	}

	for _, luma := range []float64{90, 160, 235} {
		shown := slices.DeleteFunc(slices.Clone(m.Frames), func(f avsync.Frame) bool { return math.Abs(f.Luma-luma) > 15 })
		if len(shown) > 0 && shown[len(shown)-1].At-shown[0].At >= 1 {
			found = append(found, fmt.Sprint("luma", luma))
		}
	}
	return strings.Join(found, " ")
}

func probeCodecs(t *testing.T, name string) (codecs []string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "ffprobe", "-v", "error", "-show_entries", "stream=codec_name", "-of", "csv=p=0", name).Output()
	if err != nil {
		t.Fatal(name, err)
	}
	for codec := range strings.FieldsSeq(string(out)) {
		if !slices.Contains(codecs, codec) { // a playlist has each in its program too
			codecs = append(codecs, codec)
		}
	}
	return codecs
}

// checkContents takes "pattern=key" for each file.
func checkContents(t *testing.T, bucket *testkit.Bucket, keys []string, want map[string]string) {
	t.Helper()
	if len(keys) != len(want) {
		t.Errorf("the files are %q", keys)
	}
	for _, pair := range keys {
		pattern, key, _ := strings.Cut(pair, "=")
		if got := content(t, filepath.Join(bucket.Folder, key)); got != want[pattern] {
			t.Errorf("%s has %q, want %q", key, got, want[pattern])
		}
	}
}

// recordParts runs a scenario of livekit/trackegress.mjs on one node, and with each participant on its own node.
func recordParts(t *testing.T, scenario string, want map[string]string) {
	t.Helper()
	for nodes := 1; nodes <= 2; nodes++ {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			l, backend, bucket := startRecordingBackend(t, "livekit/trackegress.mjs", nodes)
			var keys []string
			backend.call(scenario, map[string]any{"first": "http://" + l.Nodes[0].Address, "second": "http://" + l.Nodes[nodes-1].Address}, &keys)
			checkContents(t, bucket, keys, want)
		})
	}
}

func TestLiveKitRecordsParticipantsAndTracks(t *testing.T) {
	overlap(t, light)
	recordParts(t, "eachKind", map[string]string{
		"ana/video-camera.webm": "vp8 luma235",
		"voice/SID-TIME.ogg":    "opus 900Hz",
		"pair-ana.mp4":          "h264 aac 900Hz luma235",
		"live/pair.m3u8":        "h264 aac 900Hz luma235",
		"live/ana.m3u8":         "h264 aac luma160",
		"talk-bob-TIME.mp4":     "h264 aac 900Hz luma90",
		"passed.mp4":            "h264 luma90",
		"media.ogg":             "opus 500Hz",
	})
}

func TestLiveKitRoomRecordsEachParticipantAndTrack(t *testing.T) {
	overlap(t, light)
	recordParts(t, "withRoom", map[string]string{
		"people/ana.mp4":                   "h264 aac 500Hz luma235",
		"people/bob.mp4":                   "h264 aac 900Hz luma90",
		"tracks/ana-microphone-SID.ogg":    "opus 500Hz",
		"tracks/ana-camera-SID.webm":       "vp8 luma235",
		"tracks/ana-screen_share-SID.webm": "vp9 luma160",
		"tracks/bob-microphone-SID.ogg":    "opus 900Hz",
		"tracks/bob-screen_share-SID.webm": "av1 luma160",
		"tracks/bob-camera-SID.mp4":        "h264 luma90",
	})
}

func TestLiveKitTrackEgressFollowsARejoin(t *testing.T) {
	overlap(t, light)
	l, backend, bucket := startRecordingBackend(t, "livekit/trackegress.mjs", 1)
	n := l.Nodes[0]
	backend.call("beforeRestart", map[string]any{"url": "http://" + n.Address}, nil)
	n.Terminate()
	n.Start()

	var keys []string
	backend.call("afterRestart", map[string]any{"url": "http://" + n.Address}, &keys)
	checkContents(t, bucket, keys, map[string]string{"camera.webm": "vp8 luma90 luma235", "ana.mp4": "h264 aac 500Hz 900Hz luma90 luma235"})
}
