//go:build e2e

package components

import (
	"encoding/binary"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

const mediaPlaylist = "g2QABXZpZGVv.m3u8"

var initSegments = regexp.MustCompile(`#EXT-X-MAP:URI="([^"]+)"`)

// videoSize is the frame size in the newest init segment of a media playlist, as "320x180", or
// empty. The index playlist states the largest size instead.
func (n *node) videoSize(playlist string) string {
	n.t.Helper()
	_, text, _ := n.get(playlist)
	found := initSegments.FindAllStringSubmatch(text, -1)
	if found == nil {
		return ""
	}
	address, err := url.Parse(playlist)
	if err == nil {
		address, err = address.Parse(found[len(found)-1][1])
	}
	if err != nil {
		n.t.Fatal(err)
	}
	_, segment, _ := n.get(address.String())
	_, descriptions, _ := strings.Cut(segment, "stsd")
	_, entry, _ := strings.Cut(descriptions, "avc1")
	const sizeAt = 24 // in a VisualSampleEntry
	if len(entry) < sizeAt+4 {
		return ""
	}
	size := []byte(entry[sizeAt:])
	return fmt.Sprintf("%dx%d", binary.BigEndian.Uint16(size), binary.BigEndian.Uint16(size[2:]))
}

// TestCameraToPlayers: a camera's picture and sound reach players, who may wait for what is
// about to come, and are told when it is over.
func TestCameraToPlayers(t *testing.T) {
	t.Parallel()
	cam, n := camera.Start(t, camera.Options{Sound: "libopus"}), start(t)
	room := n.room("lobby")
	n.add(room, "rtsp", map[string]any{"sourceUri": cam.URL()})
	hls := n.add(room, "hls", map[string]any{"lowLatency": true})
	n.playable(room, hls)
	url := n.forPlayer("/hls/" + room + "/index.m3u8")
	if got := tool(t, "ffprobe", "-show_entries", "stream=codec_name,width,sample_rate", "-of", "csv=p=0", url); !strings.HasSuffix(got, "\nh264,320\naac,48000\n") {
		t.Errorf("streams: %q", got)
	}
	folder := "/hls/" + room + "/"
	_, playlist, header := n.get(folder + mediaPlaylist)
	if kind := header.Get("Content-Type"); kind != "application/vnd.apple.mpegurl" {
		t.Errorf("content type %q", kind)
	}
	next := regexp.MustCompile(`PRELOAD-HINT:TYPE=PART,URI="(muxed_segment_(\d+)_g2QABXZpZGVv_(\d+)_part.m4s)"`).FindStringSubmatch(playlist)
	if next == nil {
		t.Fatalf("no next part in\n%s", playlist)
	}
	if status, body, header := n.get(folder + next[1]); status != http.StatusOK || !strings.Contains(body, "moof") || header.Get("Cache-Control") != "public, max-age=60" {
		t.Errorf("next part: %d, %d bytes, %v", status, len(body), header)
	}
	if status, text, _ := n.get(fmt.Sprintf("%s%s?_HLS_msn=%s&_HLS_part=%s", folder, mediaPlaylist, next[2], next[3])); status != http.StatusOK || !strings.Contains(text, next[1]+`"`) {
		t.Errorf("playlist with it: %d\n%s", status, text)
	}
	number, _ := strconv.Atoi(next[2])
	for path, want := range map[string]int{
		fmt.Sprintf("%s?_HLS_msn=%d&_HLS_part=0", mediaPlaylist, number+99): http.StatusBadRequest,
		mediaPlaylist + "?_HLS_msn=next":                                    http.StatusBadRequest,
		mediaPlaylist + "?_HLS_part=0":                                      http.StatusBadRequest,
		mediaPlaylist + "?_HLS_skip=YES":                                    http.StatusOK,
		"muxed_segment_99_g2QABXZpZGVv.m4s":                                 http.StatusNotFound,
		"..%2Findex.m3u8":                                                   http.StatusBadRequest,
	} {
		if status, text, _ := n.get(folder + path); status != want {
			t.Errorf("%s: %d %.200s, want %d", path, status, text, want)
		}
	}
	waiting := make(chan int, 20)
	for range cap(waiting) {
		go func() {
			status, _, _ := n.get(fmt.Sprintf("%s%s?_HLS_msn=%d", folder, mediaPlaylist, number+1))
			waiting <- status
		}()
	}
	n.do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
	for range cap(waiting) {
		if status := wait.Receive(t, "a response at the end of the stream", waiting); status != http.StatusOK {
			t.Errorf("a player that waited at the end got %d", status)
		}
	}
}

// last is the time of the last packet of one of a film's streams, in seconds.
func (n *node) last(stream, path string) float64 {
	n.t.Helper()
	times := strings.Fields(tool(n.t, "ffprobe", "-select_streams", stream, "-show_entries", "packet=pts_time", "-of", "csv=p=0", n.forPlayer(path)))
	if len(times) == 0 {
		n.t.Fatalf("nothing in %s of %s", stream, path)
	}
	at, err := strconv.ParseFloat(strings.Trim(times[len(times)-1], ","), 64)
	if err != nil {
		n.t.Fatal(err)
	}
	return at
}

// TestStreamsAreKept: a persistent stream is a recording once it is over. Another one of the
// same room goes on with it.
func TestStreamsAreKept(t *testing.T) {
	t.Parallel()
	cam, n := camera.Start(t, camera.Options{Sound: "aac", Rate: 44100}), start(t)
	frames, earlier := 0, ""
	for range 2 {
		room := n.room("board")
		n.add(room, "rtsp", map[string]any{"sourceUri": cam.URL()})
		hls := n.add(room, "hls", map[string]any{"persistent": true, "targetWindowDuration": 1})
		n.playable(room, hls)
		if list := n.do(http.MethodGet, "/recording", "", http.StatusOK); list != `{"data":[]}` {
			t.Errorf("while it is live: %s", list)
		}
		if status, text, _ := n.get("/recording/board/" + mediaPlaylist); earlier == "" && status != http.StatusNotFound || earlier != "" && text != earlier {
			t.Errorf("the recording of a live stream: %d\n%s\nwant\n%s", status, text, earlier)
		} else if earlier != "" {
			n.decodes(signedPath(t, n.do(http.MethodPost, "/recording/board/url", `{"all":true}`, http.StatusCreated)))
		}
		n.do(http.MethodDelete, "/recording/"+room, "", http.StatusNotFound)
		n.do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
		if list := n.do(http.MethodGet, "/recording", "", http.StatusOK); list != `{"data":["board"]}` {
			t.Errorf("once it is over: %s", list)
		}
		all := tool(t, "ffprobe", "-count_packets", "-select_streams", "v:0", "-show_entries", "stream=nb_read_packets", "-of", "csv=p=0", n.forPlayer("/recording/board/index.m3u8"))
		count, _ := strconv.Atoi(strings.Fields(all)[0])
		if count < frames+10 {
			t.Errorf("%d frames after %d", count, frames)
		}
		frames = count
		_, earlier, _ = n.get("/recording/board/" + mediaPlaylist)
		if picture, sound := n.last("v:0", "/recording/board/index.m3u8"), n.last("a:0", "/recording/board/index.m3u8"); math.Abs(picture-sound) > 0.5 {
			t.Errorf("the picture ends after %.2f s, the sound after %.2f s", picture, sound)
		}
	}
	n.add(n.room("board"), "hls", nil) // a temporary stream leaves the recording as it is
	if list := n.do(http.MethodGet, "/recording", "", http.StatusOK); list != `{"data":["board"]}` {
		t.Errorf("beside a temporary stream: %s", list)
	}
	n.decodes("/recording/board/index.m3u8")
	n.do(http.MethodDelete, "/recording/..%2Fboard", "", http.StatusBadRequest)
	n.do(http.MethodDelete, "/recording/board", "", http.StatusNoContent)
	n.do(http.MethodDelete, "/recording/board", "", http.StatusNotFound)
}

// TestRoomWithoutPicture: sound alone is streamed with a black picture, and a picture that
// comes later takes its place.
func TestRoomWithoutPicture(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.source("tone.ogg", "-f", "lavfi", "-i", "sine=frequency=700:duration=30", "-c:a", "libopus")
	n.source("bars.h264", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=30:duration=20", "-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-g", "30", "-pix_fmt", "yuv420p")
	room := n.room("radio")
	hls := n.add(room, "hls", map[string]any{"lowLatency": true})
	n.add(room, "file", map[string]any{"filePath": "tone.ogg"})
	n.playable(room, hls)
	if _, text, _ := n.get("/hls/" + room + "/index.m3u8"); !strings.Contains(text, "RESOLUTION=640x360") {
		t.Errorf("without a picture:\n%s", text)
	}
	n.add(room, "file", map[string]any{"filePath": "bars.h264"})
	testkit.Within(t, limit, "the picture is shown", func() bool {
		return n.videoSize("/hls/"+room+"/"+mediaPlaylist) == "320x180"
	})
	testkit.Within(t, limit, "players are told of the change", func() bool {
		_, text, _ := n.get("/hls/" + room + "/" + mediaPlaylist)
		return strings.Contains(text, "#EXT-X-DISCONTINUITY\n#EXT-X-MAP")
	})
}

// TestSeveralPictures: players see all pictures of a room in one, and a single one as it is
// when the others have gone.
func TestSeveralPictures(t *testing.T) {
	t.Parallel()
	n := start(t)
	for name, colour := range map[string]string{"red.h264": "red", "blue.h264": "blue"} {
		n.source(name, "-f", "lavfi", "-i", "color="+colour+":size=320x180:rate=10:duration=5", "-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-g", "10", "-pix_fmt", "yuv420p")
	}
	room := n.room("wall")
	red := n.add(room, "file", map[string]any{"filePath": "red.h264", "framerate": 10, "loop": true})
	n.add(room, "file", map[string]any{"filePath": "blue.h264", "framerate": 10, "loop": true})
	began := time.Now()
	n.playable(room, n.add(room, "hls", map[string]any{"lowLatency": true}))
	stream := n.forPlayer("/hls/" + room + "/")
	resolution := func(want string) {
		t.Helper()
		testkit.Within(t, limit, "the picture has "+want, func() bool {
			return regexp.MustCompile("^" + want).MatchString(n.videoSize("/hls/" + room + "/" + mediaPlaylist))
		})
	}
	const composed = "(1920|1280|640)" // a busy machine lowers the size
	resolution(composed)
	pixel := func(x int) (r, g, b byte) {
		text := tool(t, "ffmpeg", "-sseof", "-1", "-i", stream+"index.m3u8", "-vf", fmt.Sprintf("crop=2:2:iw*%d/1920:ih/2", x), "-frames:v", "1", "-pix_fmt", "rgb24", "-f", "rawvideo", "-")
		if len(text) < 3 {
			return 0, 0, 0
		}
		return text[0], text[1], text[2]
	}
	testkit.Within(t, limit, "one is red and one is blue", func() bool {
		r1, _, b1 := pixel(480)
		r2, _, b2 := pixel(1440)
		if r1 < r2 { // components start concurrently, so either may be on the left
			r1, b1, r2, b2 = r2, b2, r1, b1
		}
		return r1 > 200 && b1 < 60 && b2 > 200 && r2 < 60
	})
	n.do(http.MethodDelete, "/room/"+room+"/component/"+red.ID, "", http.StatusNoContent)
	resolution("320x180")
	// ffmpeg reads only the first init segment.
	widths := tool(t, "ffprobe", "-live_start_index", "0", "-read_intervals", fmt.Sprintf("%%+%.1f", time.Since(began).Seconds()+1),
		"-select_streams", "v:0", "-show_entries", "frame=width", "-of", "csv=p=0", stream+mediaPlaylist)
	if !regexp.MustCompile(composed + "\n320\n").MatchString(widths) {
		t.Errorf("ffmpeg does not follow the change of size: widths %q", widths)
	}
}
