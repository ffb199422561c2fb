package meetingfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// timedSample is a clip with Opus that began at noon, after a jump of the clock. See docs/develop/formats.md.
const timedSample = "../../../../testdata/formats/meeting-2/composed.mp4"

var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC).UnixNano()

func afterNoon(seconds float64) int64 { return noon + int64(seconds*1e9) }

// run is the clock of a part that begins a run.
func run(start float64) mediafile.Clock {
	return mediafile.Clock{Start: afterNoon(start), Since: afterNoon(start), Until: afterNoon(start + 3)}
}

// moved is the clock of a part of the run that began at noon.
func moved(start float64) mediafile.Clock {
	c := run(start)
	c.Since = noon
	return c
}

// withClock writes a clip again as a recording does.
func withClock(t *testing.T, data []byte, clock mediafile.Clock) Source {
	t.Helper()
	r, err := open(sourceOf(data))
	file, failure := os.Create(filepath.Join(t.TempDir(), "composed.mp4"))
	if err := errors.Join(err, failure); err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	o := mediafile.Options{Storage: &webmFile{File: file}, Clock: func(int64) mediafile.Clock { return clock }, AlwaysMP4: true}
	if !r.header.opus {
		o.Audio = &codecs.MPEG4Audio{Config: mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: audioRate, ChannelConfig: 2}}
	}
	w := mediafile.NewWriter(o)
	for err == nil {
		var video, audio []sample
		video, audio, err = r.next()
		for _, s := range video {
			frame, codec := component.Frame{At: int64(ticks(s.at, videoRate)), Key: s.key, Data: bytes.Clone(s.data)}, webmCodec(r.header)
			if codec == "" {
				codec, err = "H264", (*h264.AVCC)(&frame.NALs).Unmarshal(frame.Data)
			}
			_, failure = w.AddVideo(codec, frame)
		}
		for _, s := range audio {
			failure = errors.Join(failure, w.AddAudio(int64(ticks(s.at, audioRate)), bytes.Clone(s.data), ticks(s.duration, audioRate), false))
		}
		err = errors.Join(err, failure)
	}
	if failure := w.Close(); failure != nil || !errors.Is(err, io.EOF) {
		t.Fatal(err, failure)
	}
	return func() (io.ReadSeekCloser, error) { return os.Open(file.Name()) }
}

func near(got, want []float64) bool {
	return slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 0.11 })
}

// marks are the times of the flashes and beeps of clips that begin at these times.
func marks(starts ...float64) (at []float64) {
	for _, s := range starts {
		at = append(at, s+0.5, s+1.5, s+2.5)
	}
	return at
}

func TestEachPartIsAtItsTime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		Options
		audio string
	}{"mp4": {Options{}, "aac"}, "ogg": {Options{Ogg: true, NoVideo: true}, "libopus"}, "video only": {Options{NoAudio: true}, "aac"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := clip(t, 0, "160x90", c.audio)
			file, r := join(t, c.Options, withClock(t, data, run(0)), withClock(t, data, moved(10)), withClock(t, data, run(13.4)), withClock(t, data, run(25.7)))

			m, want := avsync.Decode(t, file), marks(0, 10, 13.4, 25.7)
			if (!c.NoAudio && !near(m.Beeps(), want)) || (!c.NoVideo && !near(m.Flashes(100), want)) || len(m.Errors) > 0 {
				t.Errorf("beeps at %.2f, flashes at %.2f: %q", m.Beeps(), m.Flashes(100), m.Errors)
			}
			if f := r.Files[0]; f.Began != noon || math.Abs(f.Duration.Seconds()-28.7) > 0.1 {
				t.Errorf("%+v", f)
			}
			// The first gap is a mute across a move.
			if len(r.Notes) != 2 || !strings.HasPrefix(r.Notes[1], "an interruption has left a gap for 9.3s from 2027-01-01T12:00:16.4") {
				t.Errorf("%q", r.Notes)
			}
		})
	}
}

func TestCopiedVideoHoldsItsFrame(t *testing.T) {
	t.Parallel()
	sample, err := os.ReadFile("../../../../testdata/formats/track-1/composed.mp4")
	if err != nil {
		t.Fatal(err)
	}

	file, r := join(t, Options{NoAudio: true}, withClock(t, sample, run(0)), withClock(t, sample, run(3000)))
	m := avsync.Decode(t, file)
	if flashes := m.Flashes(100); !r.WebM || len(flashes) != 8 || !near(flashes[4:5], []float64{flashes[0] + 3000}) || len(m.Errors) > 0 {
		t.Errorf("flashes at %.2f: %q", flashes, m.Errors)
	}
}

// Each part is 60 ms off the previous one's end, which would be a click in the speech or a further file.
func TestSmallDifferencesAreJoinedAndDoNotAddUp(t *testing.T) {
	t.Parallel()
	data := clip(t, 0, "160x90", "libopus")
	_, alone := join(t, Options{Ogg: true}, withClock(t, data, run(0)))
	length := alone.Files[0].Duration.Seconds()

	for _, off := range []float64{-0.06, 0.06} {
		_, r := join(t, Options{Ogg: true}, withClock(t, data, run(0)), withClock(t, data, run(length+off)))
		if got := r.Files[0].Duration.Seconds(); math.Abs(got-2*length) > 0.001 || len(r.Notes) > 0 {
			t.Errorf("off by %.2f s: %.3f s for two parts of %.3f s; %q", off, got, length, r.Notes)
		}
	}

	var sources []Source
	for i := range 10 {
		sources = append(sources, withClock(t, data, moved(float64(i)*(length+0.06))))
	}
	if _, r := join(t, Options{Ogg: true}, sources...); math.Abs(r.Files[0].Duration.Seconds()-10*length-9*0.06) > 0.1 {
		t.Errorf("%s for ten parts of %.3f s", r.Files[0].Duration, length)
	}
}

func TestAnHourOfSilenceIsSmall(t *testing.T) {
	t.Parallel()
	for audio, o := range map[string]Options{"aac": {}, "libopus": {Ogg: true, NoVideo: true}} {
		data := clip(t, 0, "160x90", audio)
		file, r := join(t, o, withClock(t, data, run(0)), withClock(t, data, run(3600)))
		joined, err := os.ReadFile(file)
		if err != nil || len(joined) > 2500<<10 || math.Abs(r.Files[0].Duration.Seconds()-3603) > 0.1 {
			t.Errorf("%s: %d bytes for %s: %v", audio, len(joined), r.Files[0].Duration, err)
		}
		if stated := ffprobe(t, "-select_streams", "a", "-show_entries", "stream=duration", file); !strings.HasPrefix(stated, "3603.0") && !strings.HasPrefix(stated, "3602.9") {
			t.Errorf("%s: the audio lasts %s s", audio, stated)
		}
		if !o.Ogg && bytes.Index(joined, []byte("moov")) > bytes.Index(joined, []byte("mdat")) {
			t.Error("the index follows the media")
		}
	}
}

func TestFurtherFiles(t *testing.T) {
	t.Parallel()
	data := clip(t, 0, "160x90", "libopus")
	muted, jumped := run(0), run(100)
	muted.Until, jumped.Jumped = afterNoon(4990), true
	afterJump := run(110)
	afterJump.Since, afterJump.Jumped = jumped.Since, true

	for name, c := range map[string]struct {
		clocks []mediafile.Clock
		want   string
	}{
		"an outage of over an hour":      {[]mediafile.Clock{run(0), run(3610), run(3620)}, "0 3, 3610 13 " + string(LongGap)},
		"a long mute around a restart":   {[]mediafile.Clock{muted, run(5000)}, "0 5003"},
		"a long mute around a move":      {[]mediafile.Clock{run(0), moved(5000)}, "0 5003"},
		"a mute that no frame can last":  {[]mediafile.Clock{run(0), moved(22000)}, "0 3, 22000 3 " + string(LongGap)},
		"a jump that a part has noticed": {[]mediafile.Clock{run(0), jumped, afterJump}, "0 3, 100 13 " + string(ClockJump)},
		"a jump back during a crash":     {[]mediafile.Clock{run(100), run(0)}, "100 3, 0 3 " + string(ClockJump)},
		"a move that repeats media":      {[]mediafile.Clock{run(0), moved(2)}, "0 6"},
	} {
		var sources []Source
		for _, clock := range c.clocks {
			sources = append(sources, withClock(t, data, clock))
		}
		_, r, err := joinAll(t, Options{Ogg: true, NoVideo: true}, sources...)

		var got []string
		for _, f := range r.Files {
			got = append(got, strings.TrimSpace(fmt.Sprintf("%d %.0f %s", (f.Began-noon)/1e9, f.Duration.Seconds(), f.Cause)))
		}
		if err != nil || strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q: %v", name, got, c.want, err)
		}
	}
}

// The first run lasts from 0 to 9 s. Its successor has the time from 2.2 to 5.2 s, which are no keyframes.
func TestOverlapLosesNothing(t *testing.T) {
	t.Parallel()
	sources := []Source{
		withClock(t, clip(t, 0, "160x90", "aac"), run(0)), withClock(t, clip(t, 10, "160x90", "aac"), run(2.2)),
		withClock(t, clip(t, 3, "160x90", "aac"), moved(3)), withClock(t, clip(t, 6, "160x90", "aac"), moved(6)),
	}
	names, r, err := joinAll(t, Options{}, sources...)
	if err != nil || len(names) != 3 || len(r.Notes) != 2 || !strings.HasPrefix(r.Notes[0], string(Overlap)+", for 800ms from 2027-01-01T12:00:02.2") {
		t.Fatalf("%+v: %v", r, err)
	}

	for i, want := range []struct {
		numbers []int
		at      []float64
	}{
		{[]int{0, 1, 10, 11, 12, 5, 6, 7, 8}, []float64{0.5, 1.5, 2.7, 3.7, 4.7, 5.5, 6.5, 7.5, 8.5}},
		{[]int{2}, []float64{2.5}},
		{[]int{3, 4}, []float64{3.5, 4.5}},
	} {
		m := avsync.Decode(t, names[i])
		for n := range want.at {
			want.at[n] -= float64(r.Files[i].Began-noon) / 1e9
		}
		if !slices.Equal(m.BeepNumbers(), want.numbers) || !near(m.Beeps(), want.at) || !near(m.Flashes(100), want.at) || len(m.Errors) > 0 {
			t.Errorf("file %d has the beeps %v at %.2f, and flashes at %.2f: %q", i, m.BeepNumbers(), m.Beeps(), m.Flashes(100), m.Errors)
		}
	}
}

func TestOverlappedSilenceGetsNoFile(t *testing.T) {
	t.Parallel()
	data := clip(t, 0, "160x90", "libopus")
	paused, _ := os.Create(filepath.Join(t.TempDir(), "composed.mp4"))
	defer paused.Close()
	w := mediafile.NewWriter(mediafile.Options{Storage: &webmFile{File: paused}, Clock: func(int64) mediafile.Clock { return run(0) }})
	for _, at := range []time.Duration{0, 20 * time.Second} {
		_ = w.AddAudio(int64(at), mediafile.OpusSilence.Data, 20*time.Millisecond, false)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	file, r := join(t, Options{Ogg: true, NoVideo: true}, func() (io.ReadSeekCloser, error) { return os.Open(paused.Name()) }, withClock(t, data, run(10)))
	if beeps := avsync.Decode(t, file).Beeps(); !near(beeps, marks(10)) || len(r.Notes) != 1 {
		t.Errorf("beeps at %.2f; %q", beeps, r.Notes)
	}
}

// In a rolling upgrade, parts with and without a clock follow each other.
func TestPartsWithoutAClockFollowDirectly(t *testing.T) {
	t.Parallel()
	data := clip(t, 0, "160x90", "libopus")
	file, r := join(t, Options{Ogg: true, NoVideo: true}, sourceOf(data), withClock(t, data, run(100)), sourceOf(data), withClock(t, data, run(120)))
	if beeps := avsync.Decode(t, file).Beeps(); !near(beeps, marks(0, 3, 6, 23)) || r.Files[0].Began != 0 {
		t.Errorf("beeps at %.2f in %+v", beeps, r.Files)
	}
}

func TestStoredClock(t *testing.T) {
	t.Parallel()
	want := mediafile.Clock{Start: noon, Since: afterNoon(-1), Until: afterNoon(5), Jumped: true}
	stored := func() (io.ReadSeekCloser, error) { return os.Open(timedSample) }
	if h, err := probe(stored); err != nil || h.clock != want {
		t.Errorf("%+v: %v", h.clock, err)
	}
	if r, err := Describe(stored); err != nil || len(r.Files) != 1 || r.Files[0].Began != noon {
		t.Errorf("%+v: %v", r, err)
	}

	file, r := join(t, Options{}, stored)
	if m := avsync.Decode(t, file); !near(m.Beeps(), marks(0)) || !near(m.Flashes(100), marks(0)) || r.Files[0].Began != noon {
		t.Errorf("beeps at %.2f, and flashes at %.2f in %+v", m.Beeps(), m.Flashes(100), r.Files)
	}
}

func TestCopiedVideoBeginsAtItsFullSize(t *testing.T) {
	t.Parallel()
	small, large := clip(t, 0, "160x90", "libopus"), clip(t, 0, "320x180", "libopus")
	for frames, clips := range map[int][][]byte{3*60 + 1: {small, large, small}, 2 * 60: {large, small}} {
		var sources []Source
		for i, data := range clips {
			sources = append(sources, withClock(t, data, moved(float64(3*i))))
		}

		file, _ := join(t, Options{NoAudio: true}, sources...)
		m := avsync.Decode(t, file)
		if len(m.Frames) != frames || m.Frames[0].Width != 320 || !near(m.Flashes(100)[:6], marks(0, 3)) || len(m.Errors) > 0 {
			t.Errorf("%d frames from %+v on, with flashes at %.2f: %q", len(m.Frames), m.Frames[0], m.Flashes(100), m.Errors)
		}
	}
}

func TestInvalidTimeCountsAsNone(t *testing.T) {
	t.Parallel()
	data := clip(t, 0, "160x90", "libopus")
	_, r := join(t, Options{Ogg: true}, withClock(t, data, run(0)), withClock(t, data, mediafile.Clock{Start: -noon, Since: -noon}))
	if got := r.Files[0].Duration.Seconds(); math.Abs(got-6) > 0.1 {
		t.Errorf("the file has %.2f s", got)
	}
}

func TestSourcesWithoutMediaGiveNoFile(t *testing.T) {
	if names, r, err := joinAll(t, Options{}, sourceOf(nil)); err != nil || len(names)+len(r.Files) > 0 {
		t.Errorf("%q, %+v: %v", names, r, err)
	}
}

func TestCodecDecidesTheContainer(t *testing.T) {
	for entry, want := range map[string]string{"avc1": "", "hvc1": "", "hev1": "", "vp08": "VP8", "vp09": "VP9", "av01": "AV1"} {
		if got := webmCodec(header{video: append(make([]byte, 20), entry...)}); got != want {
			t.Errorf("%s is %q in WebM, want %q", entry, got, want)
		}
	}
}

// A shared screen may send no frame for the whole piece.
func TestPieceBeginsWithTheHeldFrame(t *testing.T) {
	e := entry{from: 100}
	if due := e.pass([]sample{{at: 0, key: true}, {at: 10, key: true}, {at: 20}}, false); len(due) > 0 {
		t.Errorf("before the piece: %+v", due)
	}
	if due := e.pass([]sample{{at: 30}}, true); len(due) != 3 || !due[0].key || due[0].at != 100 || due[2].at != 100 {
		t.Errorf("with its first audio: %+v", due)
	}
}
