//go:build bench && linux

package bench

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/cliplab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

const (
	cameraScene  = "testsrc2=s=1280x720:r=30"
	cameraFrames = 90
)

// meetingMedia is what each participant of a recorded meeting sends.
type meetingMedia struct {
	layers []cliplab.Clip
	tone   [][]byte
}

// newMeetingMedia has the sizes and bitrates that LiveKit's SDKs use for a 720p camera.
func newMeetingMedia(t *testing.T) meetingMedia {
	m := meetingMedia{tone: cliplab.Tone(t)}
	for _, layer := range [][2]int{{180, 160}, {360, 450}, {720, 1700}} {
		m.layers = append(m.layers, cliplab.Encode(t, fmt.Sprintf("%s,scale=-2:%d:flags=area", cameraScene, layer[0]), cameraFrames, layer[1]))
	}
	return m
}

type recorder struct {
	*testkit.Fjord
	resources string
}

func startRecorder(t *testing.T, binary string) recorder {
	dir := t.TempDir()
	return recorder{testkit.StartFjord(t, testkit.FjordOptions{Binary: binary, Env: map[string]string{
		"FJ_COMPONENTS_USED": "recording", "FJ_RESOURCES_BASE_PATH": dir, "FJ_LOG_LEVEL": "error", "FJ_MIN_FREE_DISK": "0", "GOGC": "",
	}}).WaitUp(t), dir}
}

type recordedMeeting struct {
	node            recorder
	room, component string
}

// meet fills a room with participants that only send. The first one has the tone.
func (r recorder) meet(t *testing.T, media meetingMedia, cameras int) *recordedMeeting {
	m := &recordedMeeting{node: r, room: r.MustPostRoom(t, `{}`).ID}
	for range cameras {
		peer := m.request(t, http.MethodPost, "/peer", `{"type":"webrtc","options":{"enableSimulcast":true},"permissions":{"subscribe":false}}`)
		client, err := mediaclient.Enter(r.API, peer.Token, mediaclient.Options{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Leave)
		camera := cliplab.Camera("camera", 30, media.layers...)
		for _, s := range []*mediaclient.Source{camera, cliplab.Microphone("microphone", media.tone)} {
			if err := client.Publish(s); err != nil {
				t.Fatal(err)
			}
		}
		media.tone = nil
	}
	testkit.Within(t, time.Minute, "all tracks are published", func() bool {
		tracks := 0
		for _, p := range m.request(t, http.MethodGet, "", "").Peers {
			tracks += len(p.Tracks)
		}
		return tracks == 2*cameras
	})
	time.Sleep(time.Second / 2) // the first packets of each layer
	return m
}

type roomResponse struct {
	ID, Token string
	Peers     []struct {
		ID     string
		Tracks []any
	}
	Components []struct{ Properties struct{ Problem string } }
}

func (m *recordedMeeting) request(t *testing.T, method, path, body string) roomResponse {
	t.Helper()
	status, text, err := m.node.Do(method, "/room/"+m.room+path, body)
	var response struct{ Data roomResponse }
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &response)
	}
	if err != nil || status >= http.StatusBadRequest {
		t.Error(method, path, status, text, err)
	}
	return response.Data
}

func (m *recordedMeeting) record(t *testing.T) {
	m.component = m.request(t, http.MethodPost, "/component", `{"type":"recording","options":{"meetingFile":true,"filePath":"`+m.room+`.mp4"}}`).ID
}

func (m *recordedMeeting) problem(t *testing.T) (text string) {
	for _, c := range m.request(t, http.MethodGet, "", "").Components {
		text += c.Properties.Problem
	}
	return text
}

// stop returns the name of the file. Any goroutine may call it.
func (m *recordedMeeting) stop(t *testing.T) string {
	m.request(t, http.MethodDelete, "/component/"+m.component, "")
	file := filepath.Join(m.node.resources, "meeting_files", m.room+".mp4")
	var data []byte
	_, written := wait.PollFor(time.Minute, 100*time.Millisecond, func() bool {
		data, _ = os.ReadFile(file)
		return data != nil
	})
	if !written {
		t.Error("there is no", file)
	}
	if dir := os.Getenv("KEEP"); dir != "" {
		if err := os.WriteFile(filepath.Join(dir, strings.ReplaceAll(t.Name(), "/", "-")+".mp4"), data, 0o600); err != nil {
			t.Error(err)
		}
	}
	return file
}

// treeMemory is the proportional set size of a process and its children, in which shared libraries count once.
func treeMemory(pid int) (bytes int) {
	pids := []string{strconv.Itoa(pid)}
	names, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, name := range names {
		text, _ := os.ReadFile(name) // the process may have ended
		if strings.Contains(string(text), fmt.Sprintf("\nPPid:\t%d\n", pid)) {
			pids = append(pids, filepath.Base(filepath.Dir(name)))
		}
	}
	for _, p := range pids {
		text, _ := os.ReadFile("/proc/" + p + "/smaps_rollup")
		_, rest, _ := strings.Cut(string(text), "\nPss:")
		var kb int
		_, _ = fmt.Sscan(rest, &kb)
		bytes += kb << 10
	}
	return bytes
}

func frameRate(t *testing.T, file string, from, length time.Duration) float64 {
	out, err := exec.Command("ffprobe", "-v", "error", "-select_streams", "v", "-show_entries", "packet=pts_time", "-of", "csv=p=0", file).Output()
	if err != nil {
		t.Fatal("ffprobe:", err)
	}
	frames := 0
	for text := range strings.FieldsSeq(string(out)) {
		at, _ := strconv.ParseFloat(strings.Trim(text, ","), 64)
		if at >= from.Seconds() && at < (from+length).Seconds() {
			frames++
		}
	}
	return float64(frames) / length.Seconds()
}

// missingAudio is for how long the tone is missing from a file that should have it for length. The
// first second does not count, because the recording starts within it.
func missingAudio(t *testing.T, file string, length time.Duration) time.Duration {
	const step, stepBytes = 20 * time.Millisecond, 2 * 160
	pcm := cliplab.FFmpeg(t, "-i %s -vn -af aresample=8000:async=1:first_pts=0 -ac 1 -f s16le -", file)
	var missing time.Duration
	for at := time.Second; at < length-time.Second; at += step {
		peak, from := 0, min(int(at/step)*stepBytes, len(pcm))
		for sample := range slices.Chunk(pcm[from:min(from+stepBytes, len(pcm))], 2) {
			peak = max(peak, int(int16(binary.LittleEndian.Uint16(sample))))
		}
		if peak < 500 {
			missing += step
		}
	}
	return missing
}

// grid is a layout of a 720p file, with the place of its first video.
type grid struct{ cameras, x, y, width, height int }

func fourTiles() grid { return grid{4, 10, 6, 618, 348} }

func nineTiles() grid { return grid{9, 10, 6, 404, 228} }

// psnr compares the luma of the first tile with the uncompressed scene at the tile's size, for 3 s.
// Each frame is compared with the frame of the scene that it resembles most.
func (g grid) psnr(t *testing.T, file string, from time.Duration) float64 {
	const luma = "format=yuv420p,extractplanes=y -fps_mode passthrough -f rawvideo -"
	scene := cliplab.FFmpeg(t, "-f lavfi -i %s -frames:v %d -vf scale=%d:%d:flags=lanczos,%s", cameraScene, cameraFrames, g.width, g.height, luma)
	shown := cliplab.FFmpeg(t, "-ss %f -t 3 -i %s -vf framestep=3,crop=%d:%d:%d:%d,%s", from.Seconds(), file, g.width, g.height, g.x, g.y, luma)
	total := 0
	for frame := range slices.Chunk(shown, g.width*g.height) {
		least := math.MaxInt
		for original := range slices.Chunk(scene, len(frame)) {
			sum := 0
			for i := 0; i < len(frame) && sum < least; i++ {
				difference := int(frame[i]) - int(original[i])
				sum += difference * difference
			}
			least = min(least, sum)
		}
		total += least
	}
	return 10 * math.Log10(255*255*float64(len(shown))/float64(total))
}
