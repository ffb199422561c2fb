//go:build e2e

package components

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	core "github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/file"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	clipSeconds = 1.2
	plainH264   = "-c:v libx264 -bf 0 -g 10 -qp 10 "
	withBFrames = "-c:v libx264 -bf 2 -b_strategy 0 -qp 10 "
	plainVP8    = "-c:v libvpx -qmax 4 -b:v 1M "
	plainH265   = "-c:v libx265 -preset ultrafast -x265-params log-level=none:qp=8:pools=1 "
)

// fileCase is a file and what a subscriber must get of it.
type fileCase struct {
	name    string
	args    string              // of ffmpeg, with the format
	remux   string              // arguments of a second ffmpeg, in which FILE is the result of the first
	change  func([]byte) []byte // edits the file
	options core.Options

	codec      string  // of the published video; "": there is none
	frames     []int   // their numbers; nil: all of clipSeconds
	hidden     int     // how many come first that are only needed for decoding
	rate       float64 // of the numbers; 0: 25
	framerate  any     // the property; nil: not checked
	tones      int     // in the audio; 0: there is no audio
	transcoded string  // the cause
	problem    string
}

func numbers(from, to int) (list []int) {
	for n := from; n < to; n++ {
		list = append(list, n)
	}
	return list
}

func twice(data []byte) []byte { return slices.Concat(data, data) }

// write makes the file in a new folder, under a name that says nothing about its type.
func (c fileCase) write(t *testing.T, name string) (folder string) {
	t.Helper()
	folder = t.TempDir()
	path := filepath.Join(folder, name)
	testkit.EncodeClip(t, append(strings.Fields(c.args), path)...)
	if c.remux != "" {
		first := filepath.Join(folder, "first")
		if err := os.Rename(path, first); err != nil {
			t.Fatal(err)
		}
		args := strings.Fields(c.remux)
		args[slices.Index(args, "FILE")] = first
		tool(t, "ffmpeg", append(args, path)...)
	}
	if c.change != nil {
		data, err := os.ReadFile(path)
		if err := errors.Join(err, os.WriteFile(path, c.change(data), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// judge compares what was decoded with the file: each frame, its time, and its distance from the tone.
func (c fileCase) judge(t *testing.T, s *fileSubscriber) {
	t.Helper()
	if (s.video.track != nil) != (c.codec != "") || (s.audio.track != nil) != (c.tones > 0) {
		t.Fatalf("video: %t, audio: %t", s.video.track != nil, s.audio.track != nil)
	}
	// A busy machine may slow a transcoder down.
	problems := strings.Join(slices.DeleteFunc(s.problems, func(p string) bool { return strings.Contains(p, "more slowly") }), "\n")
	if (problems == "") != (c.problem == "") || !strings.Contains(problems, c.problem) {
		t.Errorf("problems: %q, want %q", problems, c.problem)
	}
	var starts []float64
	if c.tones > 0 {
		var seconds float64
		starts, seconds = s.audio.tones(t)
		if want := float64(c.tones) * (clipSeconds - toneStart); len(starts) != c.tones || c.problem == "" && math.Abs(seconds-want) > want/10 {
			t.Fatalf("tones start at %v and last %.3f s, want %d of %.3f s in all", starts, seconds, c.tones, want)
		}
	}
	if c.codec == "" {
		return
	}
	if got := s.video.track.Config().Codec; got != c.codec {
		t.Fatalf("the video is %s", got)
	}
	rate, frames, want := cmp.Or(c.rate, 25), s.video.frames(t), c.frames
	if want == nil {
		want = numbers(0, int(math.Round(clipSeconds*rate)))
	}
	if !slices.EqualFunc(frames, want, func(f decodedFrame, n int) bool { return f.number == n }) {
		t.Fatalf("frames %v, want the numbers %v", frames, want)
	}
	frames = frames[c.hidden:]
	zero, part := 0.0, -1
	for i, f := range frames {
		at := f.at - float64(f.number)/rate
		if i == 0 || f.number < frames[i-1].number {
			zero, part = at, part+1
		}
		if math.Abs(at-zero) > 0.01 {
			t.Fatalf("frame %d is %.3f s off", f.number, at-zero)
		}
		if c.tones > 0 && math.Abs(starts[part]-toneStart-at) > 0.05 {
			t.Fatalf("at frame %d, the audio is %.3f s late", f.number, starts[part]-toneStart-at)
		}
	}
}

// eachFile runs several cases at a time, because they mostly wait for files to play.
func eachFile(t *testing.T, cases []fileCase, test func(*testing.T, fileCase)) {
	testkit.NeedTools(t, "ffmpeg")
	var group errgroup.Group
	group.SetLimit(4)
	for _, c := range cases {
		group.Go(func() error {
			t.Run(c.name, func(t *testing.T) { test(t, c) })
			return nil
		})
	}
	_ = group.Wait()
}

func (c fileCase) with(path string) core.Options {
	options := core.Options{"filePath": path}
	maps.Copy(options, c.options)
	return options
}

// unknownClusterSizes makes a WebM file like those of MediaRecorder.
func unknownClusterSizes(data []byte) []byte {
	parts := bytes.Split(data, []byte("\x1f\x43\xb6\x75"))
	for i, part := range parts[1:] {
		length := 1
		for part[0]<<(length-1)&0x80 == 0 {
			length++
		}
		parts[i+1] = append([]byte("\x01\xff\xff\xff\xff\xff\xff\xff"), part[length:]...)
	}
	return bytes.Join(parts, []byte("\x1f\x43\xb6\x75"))
}

// TestFileFormats: files that need no ffmpeg play whole, at their own rate and in sync.
//
//fjord:soak a matrix of file formats
func TestFileFormats(t *testing.T) {
	t.Parallel()
	video, tone := numberedVideo("25", clipSeconds), lateTone(48000, clipSeconds)
	av, ntsc := video+lateTone(44100, clipSeconds), 30000.0/1001
	both := slices.Concat(numbers(0, 30), numbers(0, 30))
	const silence, black = "-f lavfi -i anullsrc=d=1.2 ", "-f lavfi -i color=size=64x48:d=1.2 "
	eachFile(t, []fileCase{
		{name: "MP4 with moov at the end", args: av + plainH264 + "-f mp4", codec: "H264", tones: 1, framerate: 25},
		{name: "MOV", args: numberedVideo("30000/1001", clipSeconds) + tone + plainH264 + "-movflags faststart -f mov", codec: "H264", tones: 1, rate: ntsc, framerate: 29.97},
		{name: "fragmented MP4", args: av + plainH264 + "-c:a libopus -movflags frag_keyframe+empty_moov+default_base_moof -f mp4", codec: "H264", tones: 1},
		{name: "fragments after samples, without offsets", args: av + plainH264 + "-c:a libopus -movflags frag_keyframe+omit_tfhd_offset -f mp4", codec: "H264", tones: 1},
		{name: "edit list that trims", args: av + plainH264 + "-f mp4", remux: "-ss 0.2 -i FILE -c copy -f mp4", codec: "H264", tones: 1, hidden: 5},
		{name: "edit list that delays", args: av + plainH264 + `-vf select=gte(n\,10) -fps_mode passthrough -f mp4`, codec: "H264", tones: 1, frames: numbers(10, 30)},
		{name: "variable frame rate", args: av + plainH264 + `-vf select=lt(n\,3)+gt(n\,26)+eq(n\,9) -fps_mode passthrough -f mp4`, codec: "H264", tones: 1, frames: []int{0, 1, 2, 9, 27, 28, 29}},
		{name: "cover art", args: tone + "-f lavfi -i color=size=64x48:d=0.04 -map 0 -map 1 -c:v mjpeg -disposition:v attached_pic -f mp4", tones: 1},
		{name: "cover art as a track", args: tone + "-f lavfi -i color=size=64x48:d=0.04 -c:v mjpeg -c:a aac -f matroska", tones: 1},
		{name: "default tracks", args: black + silence + av + "-map 0 -map 1 -map 2 -map 3 " + plainH264 + "-c:a aac -disposition:0 0 -disposition:1 0 -disposition:2 default -disposition:3 default -f matroska", codec: "H264", tones: 1, framerate: 25},
		{name: "WebM of a live recorder", args: av + plainVP8 + "-c:a libopus -live 1 -cluster_time_limit 300 -f webm", change: unknownClusterSizes, codec: "VP8", tones: 1},
		{name: "WebM, joined", args: av + plainVP8 + "-c:a libopus -f webm", change: twice, codec: "VP8", tones: 2, frames: both},
		{name: "VP9", args: video + "-c:v libvpx-vp9 -lossless 1 -deadline realtime -f webm", codec: "VP9"},
		{name: "MPEG-TS, joined", args: av + plainH264 + "-c:a aac -f mpegts", change: twice, codec: "H264", tones: 2, frames: both},
		{name: "M2TS with Opus whose timestamps wrap", args: av + plainH264 + "-c:a libopus -output_ts_offset 95441.8 -f mpegts", change: func(ts []byte) (m2ts []byte) {
			for packet := range slices.Chunk(ts, 188) {
				m2ts = append(append(m2ts, 0, 0, 0, 0), packet...)
			}
			return m2ts
		}, codec: "H264", tones: 1, framerate: 25},
		{name: "raw H.264", args: video + plainH264 + "-f h264", codec: "H264", framerate: 25},
		{name: "fractional framerate", args: video + plainH264 + "-f h264", options: core.Options{"framerate": 29.97}, codec: "H264", rate: 29.97, frames: numbers(0, 30), framerate: 29.97},
		{name: "chained Ogg", args: tone + "-c:a libopus -f ogg", change: twice, tones: 2},
		{name: "long Opus packets", args: tone + "-ac 2 -c:a libopus -b:a 256k -vbr off -frame_duration 120 -f ogg", tones: 1},
		{name: "truncated MP4", args: video + plainH264 + "-movflags faststart -f mp4", change: func(b []byte) []byte { return b[:len(b)-3] }, codec: "H264", frames: numbers(0, 29), problem: "truncated"},
		{name: "truncated MKV", args: video + plainH264 + "-live 1 -f matroska", change: func(b []byte) []byte { return b[:len(b)-3] }, codec: "H264", frames: numbers(0, 29), problem: "truncated"},
	}, func(t *testing.T, c fileCase) {
		s := playFile(t, file.Kind{Folder: c.write(t, "clip.txt")}, c.with("clip.txt"), 0)
		if s.properties["transcoding"] != nil || c.framerate != nil && s.properties["framerate"] != c.framerate {
			t.Errorf("properties %v", s.properties)
		}
		c.judge(t, s)
	})
}

// TestFileTranscoding: a file that browsers cannot play is transcoded. Without ffmpeg it is
// refused with a command, whose result plays without ffmpeg.
//
//fjord:soak a matrix of file formats
func TestFileTranscoding(t *testing.T) {
	t.Parallel()
	video, tone := numberedVideo("25", clipSeconds), lateTone(48000, clipSeconds)
	av := video + tone
	eachFile(t, []fileCase{
		{name: "B-frames", args: av + withBFrames + "-f mp4", codec: "H264", tones: 1, transcoded: "B-frames"},
		{name: "B-frames beside AAC in MPEG-TS", args: av + withBFrames + "-c:a aac -f mpegts", codec: "H264", tones: 1, transcoded: "B-frames"},
		{name: "raw B-frames", args: video + withBFrames + "-f h264", options: core.Options{"framerate": 29.97}, codec: "H264", rate: 29.97, frames: numbers(0, 30), transcoded: "B-frames"},
		{name: "raw H.265", args: video + plainH265 + "-f hevc", codec: "H264", transcoded: "H.265"},
		{name: "4:4:4", args: video + plainH264 + "-pix_fmt yuv444p -f matroska", codec: "H264", transcoded: "4:4:4"},
		{name: "10 bits", args: video + plainH264 + "-pix_fmt yuv420p10le -f mp4", codec: "H264", transcoded: "10 bits"},
		{name: "interlaced", args: video + plainH264 + "-flags +ildct -f mpegts", codec: "H264", transcoded: "interlaced"},
		{name: "MP3 beside H.264", args: av + plainH264 + "-c:a libmp3lame -f mp4", codec: "H264", tones: 1, transcoded: "MP3"},
		{name: "24-bit PCM", args: av + plainH264 + "-c:a pcm_s24be -f mov", codec: "H264", tones: 1, transcoded: "PCM"},
		{name: "rotated", args: video + plainH264 + "-f mp4", change: func(b []byte) []byte {
			copy(b[bytes.Index(b, []byte("tkhd"))+44:], "\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\xff\xff\x00\x00\x00\x00\x00\x00")
			return b
		}, codec: "H264", transcoded: "rotated"},
		{name: "H.264 in a VP8 room", args: av + plainH264 + "-c:a libopus -f matroska", options: core.Options{core.RoomVideoCodec: "vp8"}, codec: "VP8", tones: 1, transcoded: "H.264 in a room for VP8"},
		{name: "AC-3 beside H.264", args: av + plainH264 + "-c:a ac3 -f mpegts", codec: "H264", tones: 1, transcoded: "AC-3"},
		{name: "Vorbis", args: tone + "-c:a libvorbis -f ogg", tones: 1, transcoded: "Vorbis"},
		{name: "surround Opus", args: tone + "-af pan=5.1|c2=c0 -c:a libopus -f ogg", tones: 1, transcoded: "6 channels"},
		{name: "surround AAC", args: tone + "-af pan=5.1|c2=c0 -c:a aac -f mp4", tones: 1, transcoded: "surround"},
		{name: "WAV", args: tone + "-f wav", tones: 1, transcoded: "WAV"},
		{name: "WAV of a phone system", args: tone + "-ar 8000 -c:a pcm_mulaw -f wav", tones: 1, transcoded: "WAV"},
		{name: "MP3 with cover art", args: tone + "-f lavfi -i color=size=64x48:d=0.04 -map 0 -map 1 -c:v mjpeg -f mp3", tones: 1, transcoded: "MP3"},
		{name: "MP3 without tags", args: tone + "-id3v2_version 0 -f mp3", tones: 1, transcoded: "MP3"},
		{name: "FLAC", args: tone + "-f flac", tones: 1, transcoded: "FLAC"},
		{name: "raw AAC with a tag", args: tone + "-write_id3v2 1 -f adts", tones: 1, transcoded: "AAC"},
		{name: "AIFF", args: tone + "-f aiff", tones: 1, transcoded: "AIFF"},
		{name: "CAF", args: tone + "-f caf", tones: 1, transcoded: "CAF"},
		{name: "AU", args: tone + "-f au", tones: 1, transcoded: "AU"},
		{name: "AC-3", args: tone + "-f ac3", tones: 1, transcoded: "AC-3"},
		{name: "E-AC-3", args: tone + "-f eac3", tones: 1, transcoded: "AC-3"},
		{name: "WMA", args: tone + "-c:a wmav2 -f asf", tones: 1, transcoded: "WMA"},
		{name: "AVI", args: av + "-q:v 1 -c:a pcm_s16le -f avi", codec: "H264", tones: 1},
	}, func(t *testing.T, c fileCase) {
		const name = `-it's a "clip" $HOME:1.h264`
		kind := file.Kind{Folder: c.write(t, name)}
		_, refusal := kind.Check(c.with(name))
		cause, command, _ := strings.Cut(fmt.Sprint(refusal), " with: ")
		if !errors.Is(refusal, core.ErrFileType) || !strings.Contains(cause, cmp.Or(c.transcoded, c.name)) {
			t.Fatalf("without ffmpeg: %v", refusal)
		}
		shell := exec.Command("sh", "-c", command)
		shell.Dir = kind.Folder
		if out, err := shell.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		converted := c.with(strings.TrimSuffix(name, "h264") + "converted.mkv")
		delete(converted, "framerate")
		c.judge(t, playFile(t, kind, converted, 0))
		if c.transcoded == "" {
			return
		}
		kind.Transcoders = ffmpeg.NewTranscoders("ffmpeg", 1)
		s := playFile(t, kind, c.with(name), 0)
		if s.properties["transcoding"] != true {
			t.Errorf("properties %v", s.properties)
		}
		c.judge(t, s)
	})
}

// TestFileLoops: video and audio stay in sync across repetitions, although their lengths differ.
func TestFileLoops(t *testing.T) {
	t.Parallel()
	av := numberedVideo("25", 0.8) + lateTone(48000, clipSeconds)
	eachFile(t, []fileCase{{name: "passed through", args: av + plainH264 + "-f mp4"}, {name: "transcoded", args: av + withBFrames + "-f mp4"}}, func(t *testing.T, c fileCase) {
		c.options, c.codec, c.tones, c.frames = core.Options{"loop": true}, "H264", 2, slices.Concat(numbers(0, 20), numbers(0, 20))
		c.judge(t, playFile(t, file.Kind{Folder: c.write(t, "clip"), Transcoders: ffmpeg.NewTranscoders("ffmpeg", 1)}, c.with("clip"), 119))
	})
}

// TestFileWithLateObstacle: what only shows after the start of a file becomes a problem.
func TestFileWithLateObstacle(t *testing.T) {
	t.Parallel()
	video, tone := numberedVideo("25", clipSeconds), lateTone(48000, 0.2)
	eachFile(t, []fileCase{
		{name: "B-frames", args: numberedVideo("25", 13) + plainH264 + "-f h264", remux: video + withBFrames + "-f h264", options: core.Options{"framerate": 1000}, problem: "has B-frames. Convert it"},
		{name: "Vorbis", args: tone + "-c:a libopus -f ogg", remux: tone + "-c:a libvorbis -f ogg", problem: "not mono or stereo Opus"},
	}, func(t *testing.T, c fileCase) {
		second := tool(t, "ffmpeg", append(strings.Fields(c.remux), "-")...)
		c.remux, c.change = "", func(first []byte) []byte { return append(first, second...) }
		if s := playFile(t, file.Kind{Folder: c.write(t, "clip")}, c.with("clip"), 0); !strings.Contains(fmt.Sprint(s.problems), c.problem) {
			t.Errorf("problems: %q", s.problems)
		}
	})
}

func TestTruncatedFileThatIsTranscoded(t *testing.T) {
	t.Parallel()
	c := fileCase{args: lateTone(48000, 2) + "-c:a flac -f matroska", change: func(b []byte) []byte { return b[:len(b)*6/10] }}
	s := playFile(t, file.Kind{Folder: c.write(t, "clip"), Transcoders: ffmpeg.NewTranscoders("ffmpeg", 1)}, c.with("clip"), 0)
	if starts, _ := s.audio.tones(t); len(starts) != 1 || !strings.Contains(fmt.Sprint(s.problems), "truncated or damaged") {
		t.Errorf("tones at %v, problems: %q", starts, s.problems)
	}
}

// TestFileThatFFmpegRejects: the request fails, and not the component later.
func TestFileThatFFmpegRejects(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg")
	c := fileCase{args: lateTone(48000, 0.2) + "-c:a flac -f matroska", change: func(b []byte) []byte { return bytes.Replace(b, []byte("A_FLAC"), []byte("A_NONE"), 1) }}
	kind := file.Kind{Folder: c.write(t, "clip"), Transcoders: ffmpeg.NewTranscoders("ffmpeg", 1)}
	// Check gives ffmpeg one second, which a busy machine may exceed.
	testkit.Within(t, limit, "the file is refused", func() bool {
		_, err := kind.Check(c.with("clip"))
		return errors.Is(err, core.ErrFileType) && strings.Contains(err.Error(), `"A_NONE", and transcoding failed`)
	})
}

// TestFileTranscoderOverREST: the room's codec decides what is transcoded, transcoders are
// bounded, and a refused file creates nothing.
func TestFileTranscoderOverREST(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg")
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{"FJ_MAX_TRANSCODERS": "1"}}
	n.restart()
	n.source("clip.mp4", strings.Fields(numberedVideo("25", clipSeconds)+lateTone(48000, clipSeconds)+plainH264)...)
	n.source("clip.h264", strings.Fields(numberedVideo("25", clipSeconds)+plainH264)...)
	h264, vp8 := n.room("h264"), n.MustPostRoom(t, `{"roomId":"vp8","videoCodec":"vp8"}`).ID
	v, options := n.viewer(vp8), map[string]any{"filePath": "clip.mp4", "loop": true}
	transcoded := n.add(vp8, "file", options)
	testkit.Within(t, limit, "the viewer gets both tracks", func() bool { return v.seen("video") > 10 && v.seen("audio") > 10 })
	passed, raw := n.add(h264, "file", options), n.add(h264, "file", map[string]any{"filePath": "clip.h264", "framerate": 29.97})
	if transcoded.Properties["transcoding"] != true || passed.Properties["transcoding"] != nil || raw.Properties["framerate"] != 29.97 {
		t.Errorf("properties %v, %v and %v", transcoded.Properties, passed.Properties, raw.Properties)
	}
	for fields, want := range map[string]string{
		`"filePath":"clip.mp4"`:                "Reached transcoders limit: the video is H.264 in a room for VP8, and the server runs as many transcoders as FJ_MAX_TRANSCODERS allows (1). Convert it in file_component_sources with: ffmpeg -i ./clip.mp4 ",
		`"filePath":"clip.mp4","framerate":30`: "Invalid framerate passed: it is only for raw H.264",
	} {
		if got := n.do(http.MethodPost, "/room/vp8/component", `{"type":"file","options":{`+fields+`}}`, http.StatusBadRequest); !strings.Contains(got, want) {
			t.Errorf("%s: %s", fields, got)
		}
	}
	var shown struct {
		Data struct{ Components []component }
	}
	if err := json.Unmarshal([]byte(n.do(http.MethodGet, "/room/vp8", "", http.StatusOK)), &shown); err != nil || len(shown.Data.Components) != 1 {
		t.Errorf("components %v, %v", shown.Data.Components, err)
	}
}
