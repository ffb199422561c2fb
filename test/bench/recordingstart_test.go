//go:build bench && linux

package bench

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/cliplab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// trackRecorder is a node whose rooms record each track with an egress of its own.
type trackRecorder struct {
	recorder
	t *testing.T
}

const trackRecorderSecret = "the-secret-of-at-least-32-characters"

func startTrackRecorder(t *testing.T, dir string, o testkit.FjordOptions) trackRecorder {
	o.Env = map[string]string{
		"FJ_COMPONENTS_USED": "recording file", "FJ_RESOURCES_BASE_PATH": dir, "FJ_LOG_LEVEL": "error", "FJ_MIN_FREE_DISK": "0", "GOGC": "",
		"FJ_LIVEKIT_KEYS": "key: " + trackRecorderSecret,
	}
	return trackRecorder{recorder{testkit.StartFjord(t, o).WaitUp(t), dir}, t}
}

func (r trackRecorder) call(method, request string) string {
	token := testkit.SignJWT(trackRecorderSecret, `{"alg":"HS256"}`, `{"iss":"key","exp":4e9,"video":{"roomRecord":true,"roomCreate":true}}`)
	status, text, err := r.As(token).Do(http.MethodPost, "/twirp/livekit."+method, request)
	if status != http.StatusOK {
		r.t.Fatal(method, status, text, err)
	}
	return text
}

func (r trackRecorder) createRooms(n int) (rooms []*recordedMeeting) {
	for i := range n {
		name := fmt.Sprint("room", i)
		r.call("RoomService/CreateRoom", fmt.Sprintf(`{"name":%q,"egress":{"tracks":{"filepath":"{room_name}/{track_id}"}}}`, name))
		rooms = append(rooms, &recordedMeeting{node: r.recorder, room: name})
	}
	return rooms
}

// await returns the egresses with a status, once there are so many.
func (r trackRecorder) await(n int, status lkpb.EgressStatus) []*lkpb.EgressInfo {
	list := &lkpb.ListEgressResponse{}
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Second) {
		if err := protojson.Unmarshal([]byte(r.call("Egress/ListEgress", "{}")), list); err != nil {
			r.t.Fatal(err)
		}
		all := len(list.Items)
		if list.Items = slices.DeleteFunc(list.Items, func(e *lkpb.EgressInfo) bool { return e.Status != status }); len(list.Items) >= n {
			row("further egresses", fmt.Sprint(all-n), "0")
			return list.Items
		}
	}

	r.t.Fatalf("%d of %d egresses are %v", len(list.Items), n, status)
	return nil
}

// TestBenchRecordingStart begins 250 recorded tracks within 5 s. Its folder is in memory, and strace delays each sync.
func TestBenchRecordingStart(t *testing.T) {
	const (
		rooms, tracks          = 25, 250
		spread, length, target = 5 * time.Second, 10 * time.Second, 300 * time.Millisecond
	)
	for _, latency := range []string{"10ms", "30ms"} {
		t.Run(latency, func(t *testing.T) {
			dir, err := os.MkdirTemp("/dev/shm", "fjord-bench")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = os.RemoveAll(dir) })

			source := filepath.Join(dir, "file_component_sources", "tone.ogg")
			encode := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "lavfi", "-i", fmt.Sprint("sine=d=", length.Seconds()), "-c:a", "libopus", source)
			if err := cmp.Or(os.MkdirAll(filepath.Dir(source), 0o755), encode.Run()); err != nil {
				t.Fatal(err)
			}

			node := startTrackRecorder(t, dir, testkit.FjordOptions{Under: []string{
				"strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", os.DevNull, "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=" + latency,
			}})
			all, began := node.createRooms(rooms), time.Now()
			var requests sync.WaitGroup
			for i := range tracks {
				time.Sleep(time.Until(began.Add(spread * time.Duration(i) / tracks)))
				requests.Go(func() {
					all[i%rooms].request(t, http.MethodPost, "/component", `{"type":"file","options":{"filePath":"tone.ogg"}}`)
				})
			}
			requests.Wait()
			took := time.Since(began)
			time.Sleep(length)

			var lost []time.Duration
			for _, e := range node.await(tracks, lkpb.EgressStatus_EGRESS_COMPLETE) {
				file := e.FileResults[0]
				lacks := length - time.Duration(file.Duration)
				if lost = append(lost, lacks); lacks >= target {
					t.Errorf("a file lacks %v, and begins %v after its egress: %q", lacks, time.Duration(file.StartedAt-e.StartedAt), e.Details)
				}
			}
			row(fmt.Sprintf("%d tracks in %.1f s: lost by each, median", tracks, took.Seconds()), millis(quantile(lost, 0.5)), "")
			row("the same, at most", millis(slices.Max(lost)), fmt.Sprint("< ", target))
		})
	}
}

// TestBenchRecordedCameras measures a node that records each camera with an egress, beside the last release.
func TestBenchRecordedCameras(t *testing.T) {
	const perRoom, window = 10, 10 * time.Second
	clip := cliplab.Encode(t, cameraScene+",scale=-2:360:flags=area", cameraFrames, 450)
	for _, cameras := range []int{20, 200} {
		t.Run(fmt.Sprint(cameras), func(t *testing.T) {
			besideRelease(t, func(t *testing.T, binary string) []figure {
				node := startTrackRecorder(t, t.TempDir(), testkit.FjordOptions{Binary: binary})
				rooms := node.createRooms(cameras / perRoom)
				for i := range cameras {
					peer := rooms[i/perRoom].request(t, http.MethodPost, "/peer", `{"type":"webrtc","permissions":{"subscribe":false}}`)
					client, err := mediaclient.Enter(node.API, peer.Token, mediaclient.Options{}, nil)
					if err != nil {
						t.Fatal(err)
					}
					t.Cleanup(client.Leave)
					if err := client.Publish(cliplab.Camera("camera", 30, clip)); err != nil {
						t.Fatal(err)
					}
				}

				node.await(cameras, lkpb.EgressStatus_EGRESS_ACTIVE)
				time.Sleep(2 * time.Second)
				var cpu float64
				memory := mostMemory(node.Pid, func() { cpu = cpuPercent(t, node.Pid, window) })
				return []figure{{"CPU, % of a core", cpu, similarCPU}, {"anonymous memory, MB", float64(memory) / 1e6, similarCPU}}
			})
		})
	}
}
