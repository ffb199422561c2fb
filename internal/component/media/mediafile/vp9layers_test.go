package mediafile

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// layeredSample has seven superframes of 320x180 and 640x360, as Chromium has sent them for a test's camera.
const layeredSample = "testdata/layers.ivf"

// checksums has the size in bytes and the checksum of each frame that a decoder outputs.
func checksums(t *testing.T, decoder, name string) (list []string) {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	out, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-c:v", decoder, "-i", name, "-an", "-fps_mode", "passthrough", "-f", "framecrc", "-").CombinedOutput()
	check(t, err)
	for line := range strings.Lines(string(out)) {
		if fields := strings.Fields(line); line[0] != '#' {
			list = append(list, strings.Join(fields[len(fields)-2:], " "))
		}
	}
	return list
}

// libvpx outputs only the top layer of the sample, as browsers do.
func TestOnlyTheTopLayerIsShown(t *testing.T) {
	t.Parallel()
	sample, err := os.ReadFile(layeredSample)
	check(t, err)
	d := &disk{t: t, dir: t.TempDir()}
	w, frames := NewWriter(Options{Storage: d, NoAudio: true}), framesOfIVF(sample, "VP9")
	for i, f := range frames {
		f.At = zero + int64(time.Duration(i)*frameGap)
		_, err := w.AddVideo("VP9", f)
		check(t, err)
	}
	check(t, w.Close())

	want := checksums(t, "libvpx-vp9", layeredSample)
	for _, decoder := range []string{"vp9", "libvpx-vp9"} {
		if got := checksums(t, decoder, d.name); len(got) != len(frames) || !slices.Equal(got, want) {
			t.Errorf("%s decodes %q, want %q", decoder, got, want)
		}
	}
	if got := Pixels("VP9", frames[0].Data); got != 640*360 {
		t.Errorf("the keyframe has %d pixels", got)
	}

	var first, second vp9Layers
	for _, f := range frames { // a join writes them again
		if once := first.showTop(f.Data); !bytes.Equal(second.showTop(once), once) {
			t.Error("a second pass changes a superframe")
		}
	}
}

// The header of each frame must end where the encoder's has, whichever tools and profile that has used.
func TestHiddenFramesKeepTheirPixels(t *testing.T) {
	t.Parallel()
	for _, options := range []string{
		"-s 160x90 -aq-mode 3 -b:v 50k", "-s 1100x64 -tile-columns 2 -tile-rows 1 -aq-mode 1", "-s 160x90 -pix_fmt yuv444p10le", "-s 160x90 -pix_fmt gbrp",
	} {
		arguments := "-f lavfi -i testsrc=d=0.4 -pix_fmt yuv420p -c:v libvpx-vp9 -deadline realtime -cpu-used 8 -lag-in-frames 0 -error-resilient 1 " + options + " -f ivf -"
		encoded := testkit.EncodeClip(t, strings.Fields(arguments)...)
		var results [][]string
		for _, hides := range []bool{false, true} {
			d := &disk{t: t, dir: t.TempDir()}
			w, frames := NewWriter(Options{Storage: d, NoAudio: true}), framesOfIVF(encoded, "VP9")
			var references [8]vp9Size
			for i, f := range frames {
				h := readVP9Header(f.Data, &references)
				references = [8]vp9Size(slices.Repeat([]vp9Size{h.size}, 8))
				if f.At = zero + int64(time.Duration(i)*frameGap); hides && i < len(frames)-1 {
					f.Data = h.hidden(f.Data)
				}
				_, err := w.AddVideo("VP9", f)
				check(t, err)
			}
			check(t, w.Close())
			results = append(results, checksums(t, "vp9", d.name))
		}

		if all, last := results[0], results[1]; len(all) != 10 || !slices.Equal(last, all[9:]) {
			t.Errorf("%s: %q, want the last of %q", options, last, all)
		}
	}
}

func FuzzShowTop(f *testing.F) {
	sample, err := os.ReadFile(layeredSample)
	if err != nil {
		f.Fatal(err)
	}
	frames := framesOfIVF(sample, "VP9")
	f.Add(frames[2].Data)
	f.Add([]byte("\x83\xc1\x09\x00\xc1"))
	f.Fuzz(func(t *testing.T, superframe []byte) {
		var l vp9Layers
		l.showTop(frames[0].Data)
		if len(superframe) > 0 && len(splitSuperframe(l.showTop(superframe))) != len(splitSuperframe(superframe)) {
			t.Error("the number of frames has changed")
		}
	})
}
