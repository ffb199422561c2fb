//go:build e2e

package components

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
)

// unreliable is a proxy in front of a real store.
type unreliable struct {
	testkit.Bucket

	mu      sync.Mutex
	random  *rand.Rand
	percent int // of requests fail
}

func startUnreliable(t *testing.T, seed uint64) *unreliable {
	u := &unreliable{Bucket: *testkit.StartBucket(t), random: rand.New(rand.NewPCG(seed, 0))}
	store, _ := url.Parse(u.URL)
	proxy := httputil.NewSingleHostReverseProxy(store)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u.mu.Lock()
		fails, how := u.random.IntN(100) < u.percent, u.random.IntN(3)
		down := u.percent == 100
		u.mu.Unlock()
		switch {
		case !fails:
			proxy.ServeHTTP(w, r)
		case how == 0 || down:
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusServiceUnavailable)
		case how == 1: // the store applies the request, and its response is lost
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		default:
			panic(http.ErrAbortHandler)
		}
	}))
	t.Cleanup(server.Close)
	u.URL = server.URL
	return u
}

func (u *unreliable) fail(percent int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.percent = percent
}

// mediaBytes is the size of the media files below some directories of the node.
func (n *node) mediaBytes(folders ...string) (size int64) {
	for _, folder := range folders {
		_ = filepath.WalkDir(filepath.Join(n.resources, folder), func(name string, d fs.DirEntry, err error) error {
			if err == nil && slices.Contains([]string{".mp4", ".m4s", ".msr"}, filepath.Ext(name)) {
				if info, err := d.Info(); err == nil {
					size += info.Size()
				}
			}
			return nil
		})
	}
	return size
}

// frames decodes a file, and counts its video frames.
func frames(t *testing.T, name string) int {
	t.Helper()
	return strings.Count(tool(t, "ffmpeg", "-i", name, "-vsync", "passthrough", "-enc_time_base", "1:90000", "-f", "framecrc", "-"), "\n0,")
}

// endingRooms adds the setting with which rooms, and so their recordings, end with the process.
func endingRooms(env map[string]string) map[string]string {
	all := map[string]string{"FJ_RESTART_IN_PLACE": "false"}
	maps.Copy(all, env)
	return all
}

// TestNoRecordingIsLost records 20 sessions under five room IDs, while the store fails at random
// and the node is stopped, killed, drained and given a new key.
func TestNoRecordingIsLost(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "erl", "ffmpeg", "ffprobe")
	cam, bucket := camera.Start(t, camera.Options{Sound: "libopus", GOP: 15}), startUnreliable(t, 30)
	n := &node{t: t, resources: t.TempDir(), env: endingRooms(nil)}
	n.restart()
	s3 := credentials(&bucket.Bucket, testkit.BucketSecret)
	rooms := []struct {
		id, kind string
		options  map[string]any
	}{
		{"temporary", "hls", map[string]any{"s3": s3}},
		{"persistent", "hls", map[string]any{"s3": s3, "persistent": true}},
		{"low-latency", "hls", map[string]any{"s3": s3, "lowLatency": true}},
		{"mp4", "recording", map[string]any{"credentials": s3, "format": "mp4"}},
		{"msr", "recording", map[string]any{"credentials": s3}},
	}
	const newKey = "the next key, which is as long as the first one was before it"
	rounds := []struct {
		failures int // per cent
		end      func()
		env      map[string]string // of the next start
	}{
		{100, func() { n.Stop(t) }, nil},
		{100, func() { n.Kill(t) }, map[string]string{"FJ_SECRET_KEY_BASE": newKey, "FJ_SECRET_KEY_BASE_OLD": firstKey, "FJ_DRAIN_TIMEOUT": "1"}},
		{20, func() { n.Signal(t, syscall.SIGTERM); n.WaitExit(t, limit) }, map[string]string{"FJ_SECRET_KEY_BASE": newKey}},
		{20, func() { n.Kill(t) }, map[string]string{"FJ_SECRET_KEY_BASE": newKey}},
	}
	for _, round := range rounds {
		bucket.fail(round.failures)
		watched := map[string]int64{} // directories of this round's sessions, and their size before
		for _, r := range rooms {
			n.room(r.id)
			earlier, _ := filepath.Glob(filepath.Join(n.resources, "*", r.id, "*"))
			persistent := n.mediaBytes("recordings/" + r.id)
			n.add(r.id, r.kind, r.options)
			folder := "recordings/" + r.id
			testkit.Within(t, limit, "the directory exists", func() bool {
				now, _ := filepath.Glob(filepath.Join(n.resources, "[kt]*", r.id, "*"))
				if now = slices.DeleteFunc(now, func(name string) bool { return slices.Contains(earlier, name) }); len(now) > 0 {
					folder = strings.TrimPrefix(now[0], n.resources)
				}
				return len(now) > 0 || r.id == "persistent"
			})
			watched[folder] = persistent
			n.add(r.id, "rtsp", map[string]any{"sourceUri": cam.URL()})
		}
		for folder, before := range watched {
			testkit.Within(t, limit, "a few seconds are in "+folder, func() bool { return n.mediaBytes(folder) > before+200_000 })
		}
		round.end()
		n.env = endingRooms(round.env)
		n.restart()
	}
	bucket.fail(0)
	testkit.Within(t, 2*limit, "no journal is left", func() bool {
		return !slices.ContainsFunc(names(files(t, n.resources)), func(name string) bool { return strings.HasPrefix(path.Base(name), "upload") })
	})
	n.counts("fjord_uploads_waiting 0")

	for _, r := range rooms {
		objects, recordings := files(t, filepath.Join(bucket.Folder, r.id)), 0
		seen := map[[32]byte]string{}
		for name, sum := range objects {
			file, dir := filepath.Join(bucket.Folder, r.id, name), filepath.Join(bucket.Folder, r.id, path.Dir(name))
			list, _ := os.ReadFile(filepath.Join(dir, map[string]string{"hls": mediaPlaylist, "recording": "report.json"}[r.kind]))
			switch base := path.Base(name); {
			case base == "index.m3u8":
				if recordings++; frames(t, file) < 10 {
					t.Errorf("%s has too few frames", file)
				}
			case base == "report.json":
				recordings++
			case base == mediaPlaylist:
				if _, err := hlscheck.Parse(string(list)); err != nil {
					t.Errorf("%s: %v\n%s", file, err, list)
				}
			case strings.HasPrefix(base, "muxed_header"): // streams of one camera have the same
			case seen[sum] != "":
				t.Errorf("%s: %s is also stored as %s", r.id, name, seen[sum])
			case r.kind == "hls" && !strings.Contains(string(list), base) && !lastSegment(dir, base):
				t.Errorf("%s: no playlist lists %s", r.id, name)
			case path.Ext(name) == ".msr" && erlang(t, file) == 0, path.Ext(name) == ".mp4" && frames(t, file) == 0:
				t.Errorf("%s is empty", file)
			}
			seen[sum] = name
		}
		if _, first := objects["index.m3u8"]; recordings != len(rounds) || r.kind == "hls" && !first {
			t.Errorf("%s has %d recordings: %v", r.id, recordings, names(objects))
		}
	}
	if got := frames(t, filepath.Join(n.resources, "recordings", "persistent", "index.m3u8")); got < 10*len(rounds) {
		t.Errorf("the persistent stream on disk has %d frames", got)
	}
}

// lastSegment reports whether a segment is the newest of its stream. A node can be killed after
// it has written the first part of that one, and before it has listed it.
func lastSegment(dir, name string) bool {
	var number int
	_, _ = fmt.Sscanf(name, "muxed_segment_%d_", &number)
	later, _ := filepath.Glob(filepath.Join(dir, fmt.Sprintf("muxed_segment_%d_*", number+1)))
	return len(later) == 0
}

// TestDrainUploads: what runs when a drain ends is in the bucket when the node exits. An upload
// that cannot finish shows in the metrics, fjord check and the log, also without a configured key.
func TestDrainUploads(t *testing.T) {
	t.Parallel()
	cam, bucket := camera.Start(t, camera.Options{Sound: "libopus", GOP: 15}), startUnreliable(t, 1)
	n := &node{t: t, resources: t.TempDir(), env: endingRooms(map[string]string{"FJ_DRAIN_TIMEOUT": "1", "FJ_SECRET_KEY_BASE": ""})}
	n.restart()
	s3 := credentials(&bucket.Bucket, testkit.BucketSecret)
	record := func(id string) {
		n.room(id)
		n.add(id, "recording", map[string]any{"format": "mp4", "credentials": s3})
		n.add(id, "rtsp", map[string]any{"sourceUri": cam.URL()})
		testkit.Within(t, limit, "it records", func() bool { return n.mediaBytes("raw_recordings/"+id) > 100_000 })
	}
	check := func() string {
		cmd := exec.Command(testkit.Binary(t), "check")
		cmd.Env = []string{"FJ_PORT=" + n.API[strings.LastIndex(n.API, ":")+1:], "FJ_SERVER_API_TOKEN=" + testkit.Token, "FJ_RESOURCES_BASE_PATH=" + n.resources}
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	record("stranded")
	bucket.fail(100)
	n.do(http.MethodDelete, "/room/stranded", "", http.StatusNoContent)
	n.counts("fjord_uploads_waiting 1", "fjord_uploads_failing 1")
	testkit.Within(t, limit, "fjord check names it", func() bool { return strings.Contains(check(), "The upload of room stranded in "+n.resources) })
	if out := check(); !strings.Contains(out, "warning: The upload of room stranded") {
		t.Errorf("one room's bucket is not a warning: %s", out)
	}
	n.Signal(t, syscall.SIGTERM)
	if n.WaitExit(t, limit); len(n.Matches(`kept_recordings/stranded/part_.*Stopping with a pending upload`)) != 1 {
		t.Error("the log does not name the pending upload")
	}
	if out := check(); !strings.Contains(out, "is pending in "+filepath.Join(n.resources, "kept_recordings", "stranded")) {
		t.Errorf("fjord check without a node: %s", out)
	}
	bucket.fail(0)
	n.restart()
	n.WaitLog(t, limit, "Uploaded")

	// The padding makes the recording large: the drain splits it, and sends it in parts.
	n.Stop(t)
	n.env["FJ_DRAIN_TIMEOUT"] = "3"
	n.restart()
	record("split")
	running, _ := filepath.Glob(filepath.Join(n.resources, "kept_recordings", "split", "part_*"))
	if err := os.WriteFile(filepath.Join(running[0], "padding"), make([]byte, 11<<20), 0o644); err != nil {
		t.Fatal(err)
	}
	n.Signal(t, syscall.SIGTERM)
	if status := n.WaitExit(t, limit); status != 0 || len(n.Matches("Splitting the running recordings")) != 1 {
		t.Errorf("status %d, or the recording was not split", status)
	}
	stateFile := "state/standalone_" + n.API[strings.LastIndex(n.API, ":")+1:] + ".db"
	if left := slices.Sorted(slices.Values(names(files(t, n.resources)))); !strings.HasPrefix(left[0], "recording_parts/") || !slices.Equal(left[1:], []string{stateFile, "upload.key"}) {
		t.Errorf("on disk: %v", left)
	}
	if info, err := os.Stat(filepath.Join(bucket.Folder, "split", filepath.Base(running[0]), "padding")); err != nil || info.Size() != 11<<20 {
		t.Errorf("the large file: %v", err)
	}
	for _, id := range []string{"stranded", "split"} {
		found, _ := filepath.Glob(filepath.Join(bucket.Folder, id, "part_*", "*_1.mp4"))
		if len(found) == 0 || frames(t, found[0]) < 10 {
			t.Errorf("%s in the bucket: %v", id, found)
		}
	}
}

// TestFullDiskOfAStream: a stream that is uploaded ends, and its upload names the cause.
func TestFullDiskOfAStream(t *testing.T) {
	t.Parallel()
	testkit.NeedRoot(t)
	cam, bucket, n := camera.Start(t, camera.Options{GOP: 15}), testkit.StartBucket(t), start(t)
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", n.resources).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", n.resources).Run() })
	room := n.room("full")
	c := n.add(room, "hls", map[string]any{"s3": credentials(bucket, testkit.BucketSecret)})
	n.add(room, "rtsp", map[string]any{"sourceUri": cam.URL()})
	testkit.Within(t, limit, "the stream has ended", func() bool { _, there := n.component(room, c.ID); return !there })
	n.WaitLog(t, limit, "no space left.*Uploaded an incomplete recording")
	if _, err := os.Stat(filepath.Join(bucket.Folder, "full", "index.m3u8")); err != nil {
		t.Error(err)
	}
}
