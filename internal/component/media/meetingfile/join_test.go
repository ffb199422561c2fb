package meetingfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

func sourceOf(data []byte) Source {
	return func() (io.ReadSeekCloser, error) { return memoryFile{bytes.NewReader(data)}, nil }
}

// clip has a flash and a beep in each of three seconds. The beeps have the numbers from first on.
func clip(t testing.TB, first int, size, audio string) []byte {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	name := filepath.Join(t.TempDir(), "part.mp4")
	args := fmt.Sprintf(`-f lavfi -i color=black:s=%s:r=20:d=3,drawbox=c=white:t=fill:enable=between(mod(t\,1)\,0.5\,0.7)
		-f lavfi -i aevalsrc=between(mod(t\,1)\,0.5\,0.7)*sin(2*PI*(300+50*(%d+floor(t)))*t)/2:s=48000:d=3:c=stereo
		-c:v libx264 -profile:v baseline -g 10 -x264-params repeat-headers=1 -video_track_timescale 90000 -c:a %s
		-movflags frag_keyframe+empty_moov+default_base_moof+skip_trailer -f mp4 %s`, size, first, audio, name)
	data := testkit.EncodeClip(t, strings.Fields(args)...)
	// Fragments are written again by the library that recordings use, which states each sample's fields.
	at := bytes.Index(data, []byte("moof")) - 4
	var parts fmp4.Parts
	var b seekablebuffer.Buffer
	if err := parts.Unmarshal(data[at:]); err != nil {
		t.Fatal(err)
	}
	for _, p := range parts {
		p.Tracks[0].Samples[0].IsNonSyncSample = false // the library does not read the flags of a first sample
	}
	if err := parts.Marshal(&b); err != nil {
		t.Fatal(err)
	}
	return append(data[:at:at], b.Bytes()...)
}

// joinAll returns the names of the files.
func joinAll(t testing.TB, o Options, sources ...Source) (names []string, _ Result, _ error) {
	t.Helper()
	dir := t.TempDir()
	r, err := Join(t.Context(), func() (*os.File, error) {
		names = append(names, filepath.Join(dir, fmt.Sprint("meeting", len(names))))
		out, err := os.Create(names[len(names)-1])
		t.Cleanup(func() { _ = out.Close() })
		return out, err
	}, sources, o)
	return names, r, err
}

// join is for sources that fit into one file.
func join(t testing.TB, o Options, sources ...Source) (string, Result) {
	t.Helper()
	names, r, err := joinAll(t, o, sources...)
	if err != nil || len(names) != 1 || len(r.Files) != 1 {
		t.Fatalf("%+v: %v", r, err)
	}
	return names[0], r
}

func ffprobe(t testing.TB, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "ffprobe", append([]string{"-v", "error", "-of", "csv=p=0"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.TrimSpace(string(out))
}

func TestJoinedFilePlaysAndSeeks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		Options
		audio, streams string
	}{
		"mp4":        {Options{}, "aac", "h264\naac"},
		"opus":       {Options{}, "libopus", "h264\nopus"},
		"ogg":        {Options{Ogg: true, NoVideo: true}, "libopus", "opus"},
		"audio only": {Options{NoVideo: true}, "aac", "aac"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file, r := join(t, c.Options, sourceOf(clip(t, 0, "160x90", c.audio)), sourceOf(nil), sourceOf(clip(t, 3, "320x180", c.audio)), sourceOf(clip(t, 6, "160x90", c.audio)))
			m := avsync.Decode(t, file)
			if got := m.BeepNumbers(); !slices.Equal(got, []int{0, 1, 2, 3, 4, 5, 6, 7, 8}) || len(m.Errors) > 0 || errors.Join(r.Faults...) != nil {
				t.Errorf("beeps %v, errors %q, faults %v", got, m.Errors, r.Faults)
			}
			stated, _ := strconv.ParseFloat(ffprobe(t, "-show_entries", "format=duration", file), 64)
			if got := ffprobe(t, "-show_entries", "stream=codec_name", file); got != c.streams || math.Abs(stated-r.Files[0].Duration.Seconds()) > 0.03 || math.Abs(stated-9) > 0.15 {
				t.Errorf("streams %q; %.3f s, and %s in the result", got, stated, r.Files[0].Duration)
			}
			if c.NoVideo {
				return
			}
			if skews := m.Skews(100); len(skews) != 9 || slices.ContainsFunc(skews, func(d time.Duration) bool { return d.Abs() > 50*time.Millisecond }) {
				t.Errorf("skews %v", skews)
			}
			key := ffprobe(t, "-select_streams", "v", "-read_intervals", "7.3%+#1", "-show_entries", "packet=pts_time,flags", file)
			if key < "6.8" || key > "7.3" || !strings.Contains(key, ",K") {
				t.Errorf("a seek to 7.3 s finds %s", key)
			}
			if data, _ := os.ReadFile(file); bytes.Index(data, []byte("moov")) > bytes.Index(data, []byte("mdat")) {
				t.Error("the index follows the media")
			}
		})
	}
}

func TestDamageCostsOnlyItsPart(t *testing.T) {
	t.Parallel()
	cut, zeroed := clip(t, 0, "160x90", "aac"), clip(t, 3, "160x90", "aac")
	twoSeconds := func(data []byte) int {
		return len(bytes.Join(bytes.Split(data, []byte("moof"))[:5], []byte("moof"))) - 4
	}
	clear(zeroed[twoSeconds(zeroed):])
	file, r := join(t, Options{}, sourceOf(cut[:twoSeconds(cut)+300]), sourceOf([]byte("\x00\x00\x00\x01 not MP4")), sourceOf(zeroed), sourceOf(clip(t, 6, "160x90", "aac")))
	if f := r.Faults; f[0] != nil || !errors.Is(f[1], ErrDamaged) || !errors.Is(f[2], ErrDamaged) || f[3] != nil {
		t.Errorf("faults %v", f)
	}
	if m := avsync.Decode(t, file); !slices.Equal(m.BeepNumbers(), []int{0, 1, 3, 4, 6, 7, 8}) || len(m.Errors) > 0 {
		t.Errorf("beeps %v, errors %q", m.BeepNumbers(), m.Errors)
	}
}

// failingFile is a file of a node that stops during the join.
type failingFile struct{ memoryFile }

func (f failingFile) Read(p []byte) (int, error) {
	if int64(f.Len()) < f.Size()/2 {
		return 0, io.EOF
	}
	return f.memoryFile.Read(p)
}

func TestFailedReadIsNoEndOfFile(t *testing.T) {
	t.Parallel()
	data := clip(t, 0, "160x90", "aac")
	source := func() (io.ReadSeekCloser, error) { return failingFile{memoryFile{bytes.NewReader(data)}}, nil }
	if _, r, err := joinAll(t, Options{}, source); err == nil {
		t.Errorf("no error: %+v", r)
	}
}

// joinHours returns the largest live heap during a join, in bytes beyond that before it.
func joinHours(t testing.TB, hours float64) (file string, heap int64) {
	t.Helper()
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	data, opened := clip(t, 0, "32x32", "aac -b:a 16k"), 0
	sources := make([]Source, int(hours*1200))
	for i := range sources {
		sources[i] = sourceOf(data)
	}
	// The headers of the sources are in memory at both openings of the first. The samples of all are at the second of the last.
	var before int64
	sources[0] = func() (io.ReadSeekCloser, error) { before = live(); return sourceOf(data)() }
	sources[len(sources)-1] = func() (io.ReadSeekCloser, error) {
		if opened++; opened == 2 {
			heap = live() - before
		}
		return sourceOf(data)()
	}
	file, _ = join(t, Options{}, sources...)
	return file, heap
}

// TestMemoryDoesNotGrow also has an index that is larger than its reserved space, because its sources state no duration.
func TestMemoryDoesNotGrow(t *testing.T) {
	file, heap := joinHours(t, 0.5)
	if heap > 200<<10 { // the index has 1 MB
		t.Errorf("the heap has grown by %d bytes", heap)
	}
	if key := ffprobe(t, "-select_streams", "v", "-read_intervals", "1700%+#1", "-show_entries", "packet=pts_time", file); !strings.HasPrefix(key, "1699.") && !strings.HasPrefix(key, "1700.0") {
		t.Errorf("a seek to 1700 s finds %s", key)
	}
}

func BenchmarkJoin(b *testing.B) {
	for _, hours := range []float64{1, 10} {
		b.Run(fmt.Sprint(hours, "h"), func(b *testing.B) {
			for b.Loop() {
				_, heap := joinHours(b, hours)
				b.ReportMetric(float64(heap), "heap-growth-B")
			}
		})
	}
}

func FuzzJoin(f *testing.F) {
	names, _ := filepath.Glob("../../../../testdata/formats/meeting-1/*composed.mp4")
	sample, err := os.ReadFile(strings.Join(names, ""))
	if err != nil {
		f.Fatal(err)
	}
	timed, err := os.ReadFile(timedSample)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(sample, false)
	f.Add(timed, true)
	f.Fuzz(func(t *testing.T, data []byte, ogg bool) {
		for _, intact := range [][]byte{sample, timed} {
			_, r, err := joinAll(t, Options{Ogg: ogg}, sourceOf(data), sourceOf(intact))
			if err != nil || (!ogg && r.Faults[1] == nil && len(r.Files) == 0) {
				t.Errorf("the intact part is lost: %v", err)
			}
		}
	})
}

func TestPaths(t *testing.T) {
	at := time.Date(2026, 3, 9, 14, 15, 2, 123e6, time.UTC)
	for _, c := range []struct{ template, room, want string }{
		{"", "yard", "yard-2026-03-09T141502.mp4"},
		{"calls/", "yard", "calls/yard-2026-03-09T141502.mp4"},
		{" {room_id}/{utc}.webm\n", "yard", "RM_1/20260309141502123.mp4"},
		{"2026-03-09T14:15:02.123Z-{room_name}.mp4", "ü 1", "2026-03-09T14:15:02.123Z-ü 1.mp4"},
		{"{room_name}", " yard", " yard.mp4"},
		{"v1.2", "yard", "v1.2.mp4"},
		{"{publisher_identity}", "yard", "{publisher_identity}.mp4"},
		{"{room_name}", "eve.ts", "eve.ts.mp4"},
		{"{room_name}", "school/7b", "school/7b.mp4"},
		{"{room_name}", strings.Repeat("a", 190), strings.Repeat("a", 190) + ".mp4"},
		{"./a/{room_name}/b", "../../etc", "a/.._.._etc-74ccf3c5b4c1/b.mp4"},
		{"a/{room_name}/b", "..", "a/..-5ec1f7e700f3/b.mp4"},
		{"a/./b", "yard", "a/_/b.mp4"},
		{"/out//{room_name}", "..\\x\n{time}", "out/.._x_{time}-3ecc0e7ac4c6.mp4"},
		{"a/../b", "yard", ""},
		{"a\\..\\b", "yard", ""},
		{"a\x00b", "yard", ""},
		{strings.Repeat("a", 221), "yard", ""},
		{strings.Repeat("a/", 481), "yard", ""},
	} {
		names := Names{RoomName: c.room, RoomID: "RM_1", Time: at}
		got, err := names.Path(c.template, ".mp4")
		if (err != nil) != (c.want == "") || err == nil && Key(got) != c.want {
			t.Errorf("%q in room %q is %q (%v), want %q", c.template, c.room, got, err, c.want)
		}
		if again, _ := (Names{}).Path(Literal(got), ".mp4"); err == nil && again != got {
			t.Errorf("%q expands again to %q", got, again)
		}
	}
}
