package mediafile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

const (
	zero      = int64(100 * time.Hour)
	packetGap = 20 * time.Millisecond
	frameGap  = 40 * time.Millisecond
)

// disk is a Storage with one file.
type disk struct {
	t    *testing.T
	dir  string
	name string
}

func (d *disk) Replace(extension string, fill func(File) error) error {
	name := filepath.Join(d.dir, fmt.Sprint(len(d.name), extension))
	file, err := store.NewAppender(name)
	if err != nil {
		return err
	}
	d.t.Cleanup(func() { _ = file.Close() })
	d.name = name
	return fill(file)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var encoders = map[string]string{
	"H264": "libx264 -preset veryfast -bf 0 -x264-params aud=1:scenecut=0 -f h264",
	"H265": "libx265 -preset ultrafast -x265-params aud=1:bframes=0:scenecut=0:log-level=none:pools=none -f hevc",
	"VP8":  "libvpx -deadline realtime -g 999 -f ivf",
	"VP9":  "libvpx-vp9 -deadline realtime -cpu-used 8 -lag-in-frames 0 -g 999 -f ivf",
	"AV1":  "libaom-av1 -usage realtime -cpu-used 8 -lag-in-frames 0 -g 999 -f ivf",
}

// clip is four seconds of video that is white from 1 to 1.2 s of every two.
func clip(t *testing.T, codec string, width int) (frames []component.Frame) {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	source := fmt.Sprintf("color=0x202020:size=%dx90:rate=25:duration=4,drawbox=color=white:t=fill:enable='between(mod(n,50),25,29)'", width)
	data := testkit.EncodeClip(t, slices.Concat([]string{"-f", "lavfi", "-i", source, "-threads", "1", "-c:v"}, strings.Fields(encoders[codec]), []string{"-"})...)
	if codec[0] != 'H' {
		return framesOfIVF(data, codec)
	}
	delimiter := map[string]string{"H264": "\x00\x00\x00\x01\x09", "H265": "\x00\x00\x00\x01\x46"}[codec]
	for i, unit := range bytes.Split(data, []byte(delimiter))[1:] {
		var nals h264.AnnexB
		check(t, nals.Unmarshal(append([]byte(delimiter), unit...)))
		frames = append(frames, component.Frame{Key: i == 0, NALs: nals})
	}
	return frames
}

func framesOfIVF(data []byte, codec string) (frames []component.Frame) {
	for data = data[32:]; len(data) > 0; {
		end := 12 + int(binary.LittleEndian.Uint32(data))
		frame := data[12:end]
		if codec == "AV1" {
			frame = frame[2:] // RTP has no temporal delimiter
		}
		frames, data = append(frames, component.Frame{Key: len(frames) == 0, Data: frame}), data[end:]
	}
	return frames
}

// beeps is two seconds of Opus that is loud from 1 to 1.2 s.
func beeps(t *testing.T) (packets [][]byte) {
	t.Helper()
	encoder, err := sound.NewEncoder(8000, 1)
	check(t, err)
	pcm := make([]int16, 2*8000)
	for i := 8000; i < 9600; i++ {
		pcm[i] = int16(12000 * math.Sin(float64(i)*2*math.Pi/8))
	}
	check(t, encoder.Encode(pcm, 0, func(p []byte, _ uint32) error { packets = append(packets, bytes.Clone(p)); return nil }))
	return packets
}

// record writes a call of 24 s. The camera starts at 8 s, changes its size at 12 s, and is off from
// 16 to 20 s. The microphone is off from 10 to 16 s.
func record(t *testing.T, codec string, o Options) (*Writer, *disk) {
	t.Helper()
	d := &disk{t: t, dir: t.TempDir()}
	o.Storage = d
	w, audio := NewWriter(o), beeps(t)
	video := slices.Concat(make([]component.Frame, 200), clip(t, codec, 168), clip(t, codec, 320), make([]component.Frame, 100))
	video = append(video, video[200:300]...)
	for now := time.Duration(0); now < 24*time.Second; now += packetGap {
		if now < 10*time.Second || now >= 16*time.Second {
			check(t, w.AddAudio(zero+int64(now), audio[int(now/packetGap)%len(audio)], packetGap, false))
		}
		if f := video[now/frameGap]; now%frameGap == 0 && len(f.Data)+len(f.NALs) > 0 {
			f.At = zero + int64(now)
			_, err := w.AddVideo(codec, f)
			check(t, err)
		}
		if now%FlushPeriod == 0 {
			check(t, w.Flush())
		}
	}
	return w, d
}

func rounded(times []float64) (seconds []int) {
	for _, at := range times {
		if math.Abs(at-math.Round(at)) > 0.03 {
			at = -at
		}
		seconds = append(seconds, int(math.Round(at)))
	}
	return seconds
}

func duration(t *testing.T, name string) float64 {
	t.Helper()
	text, err := exec.CommandContext(t.Context(), "ffprobe", "-v", "quiet", "-show_entries", "format=duration", "-of", "csv=p=0", name).Output()
	check(t, err)
	seconds, _ := strconv.ParseFloat(strings.TrimSpace(string(text)), 64)
	return seconds
}

func TestOneFileThroughACall(t *testing.T) {
	for codec, extension := range map[string]string{"H264": ".mp4", "H265": ".mp4", "VP8": ".webm", "VP9": ".webm", "AV1": ".webm"} {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()
			w, d := record(t, codec, Options{WebM: codec == "VP9" || codec == "H265"}) // each container becomes each other
			check(t, w.Close())
			m := avsync.Decode(t, d.name)
			if flashes, heard := rounded(m.Flashes(128)), rounded(m.Beeps()); !slices.Equal(flashes, []int{9, 11, 13, 15, 21, 23}) ||
				!slices.Equal(heard, []int{1, 3, 5, 7, 9, 17, 19, 21, 23}) {
				t.Errorf("flashes at %v, beeps at %v", m.Flashes(128), m.Beeps())
			}
			frames := m.Frames
			if codec == "H264" {
				if frames = frames[1:]; m.Frames[0] != (avsync.Frame{Width: 168, Luma: 16}) {
					t.Errorf("the video does not begin with black: %+v", m.Frames[0])
				}
			}
			if len(frames) != 300 || frames[0].Width != 168 || frames[100].Width != 320 || len(m.Errors) > 0 {
				t.Errorf("%d frames: %q", len(frames), m.Errors)
			}
			if seconds := duration(t, d.name); filepath.Ext(d.name) != extension || math.Abs(seconds-24) > 0.05 {
				t.Errorf("%s has %.2f s", d.name, seconds)
			}
		})
	}
}

// The process dies in the middle of a write.
func TestFilePlaysAfterACrash(t *testing.T) {
	repair := map[string]func(string) error{"H264": mp4.Repair, "VP8": func(name string) error { return mp4.Truncate(name, WholeWebMLength) }}
	for codec := range repair {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()
			_, d := record(t, codec, Options{})
			info, err := os.Stat(d.name)
			check(t, err)
			check(t, errors.Join(os.Truncate(d.name, info.Size()-7), repair[codec](d.name)))
			m := avsync.Decode(t, d.name)
			if seconds := duration(t, d.name); len(m.Frames) < 270 || len(m.Beeps()) < 8 || len(m.Errors) > 0 || seconds < 22.9 {
				t.Errorf("%.1f s, %d frames, beeps at %v: %q", seconds, len(m.Frames), m.Beeps(), m.Errors)
			}
		})
	}
}

// Players that add up durations get the same times as those that read the times of fragments.
func TestDurationsAddUp(t *testing.T) {
	t.Parallel()
	w, d := record(t, "H264", Options{})
	check(t, w.Close())
	data, err := os.ReadFile(d.name)
	check(t, err)
	var parts fmp4.Parts
	check(t, parts.Unmarshal(data[bytes.Index(data, []byte("moof"))-4:]))
	sums := map[int]uint64{}
	for _, part := range parts {
		for _, track := range part.Tracks {
			if track.BaseTime != sums[track.ID] {
				t.Fatalf("track %d: a fragment begins at %d, after %d ticks", track.ID, track.BaseTime, sums[track.ID])
			}
			for _, s := range track.Samples {
				sums[track.ID] += uint64(s.Duration)
			}
		}
	}
	if sums[audioID] != 24*audioRate {
		t.Errorf("%v ticks", sums)
	}
}

func TestAudioAloneAndLate(t *testing.T) {
	for _, o := range []Options{{}, {WebM: true}} {
		d := &disk{t: t, dir: t.TempDir()}
		o.Storage = d
		w, audio := NewWriter(o), beeps(t)
		for _, from := range []time.Duration{0, time.Minute} {
			for i, packet := range audio {
				check(t, w.AddAudio(zero+int64(from+time.Duration(i)*packetGap), packet, OpusDuration(packet), false))
			}
		}
		if err := w.AddAudio(zero, audio[0], packetGap, false); !errors.Is(err, ErrLate) {
			t.Errorf("audio whose place is filled: %v", err)
		}
		check(t, w.Close())
		if m := avsync.Decode(t, d.name); !slices.Equal(rounded(m.Beeps()), []int{1, 61}) || len(m.Frames)+len(m.Errors) > 0 {
			t.Errorf("%s: beeps at %v: %q", d.name, m.Beeps(), m.Errors)
		}
	}
}

func TestAudioThatIsReadAfterTheVideoLosesNothing(t *testing.T) {
	d := &disk{t: t, dir: t.TempDir()}
	w, audio := NewWriter(Options{Storage: d}), beeps(t)
	for i, f := range clip(t, "VP8", 160)[:50] {
		f.At = zero + int64(time.Duration(i)*frameGap)
		_, err := w.AddVideo("VP8", f)
		check(t, err)
	}
	for i, packet := range slices.Concat(audio[50:60], audio[:10], audio) {
		check(t, w.AddAudio(zero+int64(time.Duration(i-20)*packetGap), packet, packetGap, false))
	}
	check(t, w.Close())
	m := avsync.Decode(t, d.name)
	if skews := m.Skews(128); len(m.Beeps()) != 2 || len(skews) != 1 || skews[0].Abs() > packetGap {
		t.Errorf("flashes at %v, beeps at %v", m.Flashes(128), m.Beeps())
	}
}

// memory is a Storage that keeps its file in memory.
type memory struct{ data []byte }

func (n *memory) Replace(_ string, fill func(File) error) error { return fill(&memory{}) }
func (n *memory) Append(unit []byte) error                      { n.data = append(n.data, unit...); return nil }
func (n *memory) ReadAt(p []byte, at int64) (int, error)        { return copy(p, n.data[at:]), nil }
func (n *memory) WriteAt(p []byte, at int64) (int, error)       { return copy(n.data[at:], p), nil }

// No frame of a publisher may end a recording.
func FuzzKeyframe(f *testing.F) {
	f.Add(uint8(0), bytes.Join(seatlab.Keyframe(), []byte{0, 0, 1}))
	f.Add(uint8(1), []byte("\x40\x01\x00\x00\x01\x42\x01\x01\x01\x60\x00\x00\x01\x44\x01"))
	f.Add(uint8(2), []byte("\x10\x02\x00\x9d\x01\x2a\x10\x00\x10\x00"))
	f.Add(uint8(3), []byte("\x82\x49\x83\x42\x00\x09\xf0\x05\x96"))
	f.Add(uint8(4), []byte("\x0a\x0b\x00\x00\x00\x24\xc6\xab\xdf\x3e\xfe\x24\x04"))
	f.Fuzz(func(t *testing.T, number uint8, data []byte) {
		codec, frame := []string{"H264", "H265", "VP8", "VP9", "AV1"}[number%5], component.Frame{At: zero + int64(time.Second), Key: true, Data: data}
		if codec[0] == 'H' {
			frame.Data, frame.NALs = nil, slices.DeleteFunc(bytes.Split(data, []byte{0, 0, 1}), func(nal []byte) bool { return len(nal) == 0 })
		}
		w := NewWriter(Options{Storage: &memory{}})
		check(t, errors.Join(w.AddAudio(zero, OpusSilence.Data, packetGap, false), w.Flush()))
		if _, err := w.AddVideo(codec, frame); !errors.Is(err, ErrDamaged) {
			check(t, err)
		}
		check(t, w.Close())
		if whole := WholeWebMLength(bytes.NewReader(data), int64(len(data))); whole > int64(len(data)) {
			t.Errorf("%d of %d bytes are whole", whole, len(data))
		}
	})
}

// The mix skips a long standstill of the process. Some players would play what follows too early.
func TestGapInAACIsSilence(t *testing.T) {
	t.Parallel()
	d := &disk{t: t, dir: t.TempDir()}
	w := NewWriter(Options{Storage: d, Audio: &codecs.MPEG4Audio{Config: mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: audioRate, ChannelConfig: 2}}})
	for _, at := range []time.Duration{0, 70 * time.Second} {
		check(t, w.AddAudio(zero+int64(at), AACSilence.Data, audioTime(1024), false))
	}
	check(t, w.Close())

	m := avsync.Decode(t, d.name)
	if seconds := float64(len(m.Audio)) / avsync.AudioRate; math.Abs(seconds-70) > 0.05 || slices.Max(m.Audio) > 0 || len(m.Errors) > 0 {
		t.Errorf("%.2f s: %q", seconds, m.Errors)
	}
}
