package meetingfile

import (
	"math"
	"os"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// A crash has left the sample: VP8 with a flash in each of 4 s, and less silence than that. See docs/develop/formats.md.
func TestCopiedVideoIsJoinedAsWebM(t *testing.T) {
	sample, err := os.ReadFile("../../../../testdata/formats/track-1/composed.mp4")
	if err != nil {
		t.Fatal(err)
	}
	name, r := join(t, Options{NoAudio: true}, sourceOf(sample), sourceOf(clip(t, 0, "160x90", "libopus")), sourceOf(sample))
	if !r.WebM || r.Faults[0] != nil || r.Faults[2] != nil || r.Faults[1] == nil || !strings.Contains(r.Faults[1].Error(), "another video codec") {
		t.Errorf("%+v", r)
	}
	if described, err := Describe(sourceOf(sample)); err != nil || !described.WebM {
		t.Errorf("%+v, %v", described, err)
	}

	m := avsync.Decode(t, name)
	flashes := m.Flashes(100)
	if len(m.Errors) > 0 || len(flashes) != 8 || math.Abs(flashes[4]-4.5) > 0.2 {
		t.Errorf("flashes at %.2f: %q", flashes, m.Errors)
	}
	if streams := ffprobe(t, "-show_entries", "stream=codec_name:format=format_name", "-of", "csv=p=0", name); strings.Join(strings.Fields(streams), " ") != `vp8 "matroska,webm"` {
		t.Errorf("the file has %s", streams)
	}
}
