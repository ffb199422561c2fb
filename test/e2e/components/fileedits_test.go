//go:build e2e

package components

import (
	"bytes"
	"encoding/binary"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component/file"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

// withEdits replaces the edit lists of an MP4 file that ends with its moov box. A part is a start
// and a length in milliseconds. The tracks must have a time scale of 48,000.
func withEdits(parts ...[2]uint32) func([]byte) []byte {
	return func(data []byte) []byte {
		grow := func(kind string, before, by int) {
			size := data[bytes.LastIndex(data[:before], []byte(kind))-4:]
			binary.BigEndian.PutUint32(size, binary.BigEndian.Uint32(size)+uint32(by))
		}
		for at := len(data); bytes.Contains(data[:at], []byte("elst")); {
			at = bytes.LastIndex(data[:at], []byte("elst"))
			list, priming := binary.BigEndian.AppendUint32(nil, uint32(len(parts))), binary.BigEndian.Uint32(data[at+16:])
			for _, part := range parts {
				list, _ = binary.Append(list, binary.BigEndian, [3]uint32{part[1], priming + 48*part[0], 1 << 16})
			}
			data = slices.Replace(data, at+8, at+24, list...)
			for _, kind := range []string{"elst", "edts", "trak", "moov"} {
				grow(kind, at+4, len(list)-16)
			}
		}
		return data
	}
}

// An editor that cuts without encoding leaves the removed frames in the file.
func TestFileWithSeveralEdits(t *testing.T) {
	t.Parallel()
	c := fileCase{
		args:   numberedVideo("25", clipSeconds) + lateTone(48000, clipSeconds) + plainH264 + "-video_track_timescale 48000 -f mp4",
		change: withEdits([2]uint32{0, 200}, [2]uint32{520, 680}),
	}
	s := playFile(t, file.Kind{Folder: c.write(t, "clip"), Transcoders: ffmpeg.NewTranscoders("ffmpeg", 1)}, c.with("clip"), 0)
	frames, want := s.video.frames(t), slices.Concat(numbers(0, 5), numbers(13, 30))
	if !slices.EqualFunc(frames, want, func(f decodedFrame, n int) bool { return f.number == n }) {
		t.Fatalf("frames %v, want the numbers %v", frames, want)
	}
	const removed = 0.32 // seconds
	if starts, _ := s.audio.tones(t); len(starts) != 1 || math.Abs(starts[0]-frames[0].at-(toneStart-removed)) > 0.05 {
		t.Errorf("tones start at %v, and the video at %.3f", starts, frames[0].at)
	}
}

func TestRefusalOfAFileWithoutMedia(t *testing.T) {
	t.Parallel()
	n := start(t)
	room, folder := n.room("files"), filepath.Join(n.resources, "file_component_sources")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ content, text string }{
		"empty.mp4": {"", "Unsupported file type: the file is empty"},
		"page.H264": {"<html>404</html>", "Unsupported file type: the file's content is not video or audio in a known format"},
		"empty.txt": {"", "Unsupported file type"},
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		response, text := n.send(http.MethodPost, n.API+"/room/"+room+"/component", "development", "application/json", `{"type":"file","options":{"filePath":"`+name+`"}}`)
		if response.StatusCode != http.StatusBadRequest || text != `{"errors":"`+c.text+`"}` || !strings.Contains(text+response.Header.Get("Warning"), "the file") {
			t.Errorf("%s: %d %v %s", name, response.StatusCode, response.Header, text)
		}
	}
}
