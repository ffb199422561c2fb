//go:build e2e

package components

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

// unsyncedLimit is how long media may be in the kernel's cache. A recording can hold media for another 2 s before it writes it.
const unsyncedLimit = 4 * time.Second

func mustRun(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// loopDisk is a mounted image. The image has what the file system has written to its device, and none of its cache.
type loopDisk struct{ image, device, folder string }

func mountImage(t *testing.T, kind, image string) loopDisk {
	t.Helper()
	d := loopDisk{image: image, folder: t.TempDir()}
	options := map[string]string{"xfs": "loop,nouuid", "ext4": "loop"}[kind] // a copy has the UUID of its original
	mustRun(t, "mount", "-t", kind, "-o", options, image, d.folder)
	t.Cleanup(func() { mustRun(t, "umount", "-l", d.folder) })
	d.device = filepath.Base(mustRun(t, "findmnt", "-n", "-o", "SOURCE", d.folder))
	return d
}

// writes returns the device's count of written sectors, or "" while it has requests in flight.
func (d loopDisk) writes(t *testing.T) string {
	text, err := os.ReadFile(filepath.Join("/sys/block", d.device, "stat"))
	if err != nil {
		t.Fatal(err)
	}
	const sectorsWritten, inFlight = 6, 8
	fields := strings.Fields(string(text))
	if fields[inFlight] != "0" {
		return ""
	}
	return fields[sectorsWritten]
}

// losePower returns a copy of the image at one instant. The node pauses meanwhile, and then continues.
func (d loopDisk) losePower(t *testing.T, n *node) (image string) {
	t.Helper()
	image = filepath.Join(t.TempDir(), "image")
	n.Signal(t, syscall.SIGSTOP)
	defer n.Signal(t, syscall.SIGCONT)
	testkit.Within(t, limit, "the kernel writes nothing during a copy", func() bool {
		before := d.writes(t)
		mustRun(t, "cp", "--sparse=always", d.image, image)
		return before != "" && d.writes(t) == before
	})
	return image
}

func (d loopDisk) startNode(t *testing.T) *node {
	n := &node{t: t, resources: filepath.Join(d.folder, "resources"), env: map[string]string{"FJ_MIN_FREE_DISK": "8", "FJ_FFMPEG": "off"}}
	n.restart()
	return n
}

// finished counts the events recording_finished of each room.
func (n *node) finished() map[string]int {
	var page struct {
		Data struct {
			Events []struct {
				Type string
				Data struct{ RoomID string }
			}
		}
	}
	err := json.Unmarshal([]byte(n.do(http.MethodGet, "/events?limit=1000", "", http.StatusOK)), &page)
	if err != nil {
		n.t.Fatal(err)
	}
	counts := map[string]int{}
	for _, e := range page.Data.Events {
		if e.Type == "recording_finished" {
			counts[e.Data.RoomID]++
		}
	}
	return counts
}

// replaceableBucket keeps the URL that the journals have, and passes the requests to its present store.
type replaceableBucket struct {
	atomic.Pointer[testkit.Bucket]
	url string
}

func startReplaceableBucket(t *testing.T) *replaceableBucket {
	b := &replaceableBucket{}
	b.Store(testkit.StartBucket(t))
	server := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", strings.TrimPrefix(b.Load().URL, "http://")
	}})
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

// powerLossRoom has a camera, and a component that stores it.
type powerLossRoom struct {
	id, kind string
	options  map[string]any
	folder   string // of its files while it runs
}

// expectPlays checks every copy of a room's media that the backend has been promised.
func (r powerLossRoom) expectPlays(t *testing.T, n *node, bucket *testkit.Bucket, leastBytes int64) {
	t.Helper()
	var copies []string
	if r.options["s3"] != nil || r.options["credentials"] != nil {
		copies = append(copies, filepath.Join(bucket.Folder, r.id))
	}
	if r.options["persistent"] == true || len(copies) == 0 {
		copies = append(copies, filepath.Join(n.resources, r.folder, r.id))
	}
	for _, folder := range copies {
		size := (&node{resources: folder}).mediaBytes("")
		if size < leastBytes {
			t.Errorf("%s has %d bytes of media, and had %d bytes %v before the power loss", folder, size, leastBytes, unsyncedLimit)
		}
		switch {
		case r.kind == "recording":
			expectReportPlays(t, folder)
		case strings.HasPrefix(folder, n.resources):
			expectFrames(t, n.forPlayer("/recording/"+r.id+"/index.m3u8"))
		default:
			expectFrames(t, filepath.Join(folder, "index.m3u8"))
		}
	}
}

func expectFrames(t *testing.T, index string) {
	t.Helper()
	if frames(t, index) == 0 {
		t.Errorf("%s has no frames", index)
	}
}

func expectReportPlays(t *testing.T, room string) {
	t.Helper()
	reports, _ := filepath.Glob(filepath.Join(room, "part_*", "report.json"))
	if len(reports) != 1 {
		t.Fatalf("%s has the reports %q", room, reports)
	}
	var report struct{ Tracks map[string]any }
	text, err := os.ReadFile(reports[0])
	err = errors.Join(err, json.Unmarshal(text, &report))
	if err != nil || len(report.Tracks) == 0 {
		t.Fatalf("%s is %q: %v", reports[0], text, err)
	}
	for name := range report.Tracks {
		play := map[string]func(*testing.T, string) int{".msr": erlang, ".mp4": frames}[filepath.Ext(name)]
		if play(t, filepath.Join(filepath.Dir(reports[0]), name)) == 0 {
			t.Errorf("%s has no media", name)
		}
	}
}

// TestPowerLoss starts the server from copies of its disk that were taken without a sync.
//
//fjord:soak it needs loop devices, and starts a server for each of 14 copies
func TestPowerLoss(t *testing.T) {
	testkit.NeedRoot(t)
	testkit.NeedTools(t, "ffmpeg", "erl", "mkfs.xfs", "mkfs.ext4")
	for _, kind := range []string{"xfs", "ext4"} {
		t.Run(kind, func(t *testing.T) { testPowerLoss(t, kind) })
	}
}

func testPowerLoss(t *testing.T, kind string) {
	image := filepath.Join(t.TempDir(), "image")
	mustRun(t, "truncate", "-s", "320M", image) // XFS needs 300 MB
	mustRun(t, "mkfs."+kind, "-q", image)
	disk, bucket := mountImage(t, kind, image), startReplaceableBucket(t)
	cam, n, s3 := camera.Start(t, camera.Options{Sound: "libopus", GOP: 15}), disk.startNode(t), credentials(&testkit.Bucket{URL: bucket.url}, testkit.BucketSecret)
	rooms := []powerLossRoom{
		{"stored", "hls", map[string]any{"persistent": true}, "recordings"},
		{"uploaded", "hls", map[string]any{"s3": s3}, "temporary_hls"},
		{"both", "hls", map[string]any{"s3": s3, "persistent": true}, "recordings"},
		{"msr", "recording", map[string]any{"credentials": s3}, "raw_recordings"},
		{"mp4", "recording", map[string]any{"format": "mp4"}, "raw_recordings"},
	}
	once := map[string]int{}
	for _, r := range rooms {
		n.add(n.room(r.id), r.kind, r.options)
		n.add(r.id, "rtsp", map[string]any{"sourceUri": cam.URL()})
		once[r.id] = 1
	}
	sizes := func() map[string]int64 {
		bytes := map[string]int64{}
		for _, r := range rooms {
			testkit.Within(t, limit, r.id+" has media", func() bool {
				bytes[r.id] = n.mediaBytes(filepath.Join(r.folder, r.id))
				return bytes[r.id] > 10_000
			})
		}
		return bytes
	}
	type loss struct {
		image string
		sizes map[string]int64 // unsyncedLimit earlier
	}
	var running []loss
	for i := range 3 {
		time.Sleep(time.Duration(i) * 670 * time.Millisecond) // another phase of the segments and the syncs
		earlier := sizes()
		time.Sleep(unsyncedLimit)
		running = append(running, loss{disk.losePower(t, n), earlier})
	}
	last := sizes()
	for _, r := range rooms {
		n.do(http.MethodDelete, "/room/"+r.id, "", http.StatusNoContent)
	}
	testkit.Within(t, limit, "all are reported", func() bool { return maps.Equal(n.finished(), once) })
	ended, objects := disk.losePower(t, n), files(t, bucket.Load().Folder)

	restart := func(name, image string, check func(t *testing.T, n *node)) {
		t.Run(name, func(t *testing.T) {
			n := mountImage(t, kind, image).startNode(t)
			defer n.Stop(t)
			check(t, n)
		})
	}
	play := func(t *testing.T, n *node, least map[string]int64) {
		for _, r := range rooms {
			t.Run(r.id, func(t *testing.T) { r.expectPlays(t, n, bucket.Load(), least[r.id]) })
		}
	}
	mustRun(t, "env", "FJ_PORT="+n.API[strings.LastIndex(n.API, ":")+1:], "FJ_SERVER_API_TOKEN="+testkit.Token, testkit.Binary(t), "backup", filepath.Join(disk.folder, "backup.db"))
	backedUp := disk.losePower(t, n)
	n.do(http.MethodDelete, localRecordings(t, n.do(http.MethodGet, "/local-recording", "", http.StatusOK))[0].Path, "", http.StatusNoContent)
	withoutRecording := disk.losePower(t, n)
	n.do(http.MethodDelete, "/recording/stored", "", http.StatusNoContent)
	withoutStream := disk.losePower(t, n)
	n.Stop(t)

	restart("after the end", ended, func(t *testing.T, n *node) {
		play(t, n, last)
		if len(n.Matches("Continuing with a recording")) > 0 || !maps.Equal(n.finished(), once) || !maps.Equal(files(t, bucket.Load().Folder), objects) {
			t.Errorf("a finished recording is continued, and the reports are %v", n.finished())
		}
	})
	restart("after a backup", backedUp, func(t *testing.T, n *node) {
		got, err := os.ReadFile(filepath.Join(filepath.Dir(n.resources), "backup.db"))
		want, _ := os.ReadFile(filepath.Join(disk.folder, "backup.db"))
		if err != nil || string(got) != string(want) {
			t.Errorf("the backup has %d of %d bytes: %v", len(got), len(want), err)
		}
	})
	restart("after the deletion of a recording", withoutRecording, func(t *testing.T, n *node) {
		left := localRecordings(t, n.do(http.MethodGet, "/local-recording", "", http.StatusOK))
		if len(left) > 0 {
			t.Errorf("it is back: %+v", left)
		}
	})
	restart("after the deletion of a stream", withoutStream, func(_ *testing.T, n *node) {
		n.do(http.MethodGet, "/recording/stored/index.m3u8", "", http.StatusNotFound)
	})
	for i, l := range running {
		bucket.Store(testkit.StartBucket(t)) // it was empty at that power loss
		restart(fmt.Sprint("while running ", i+1), l.image, func(t *testing.T, n *node) {
			testkit.Within(t, 2*limit, "all are reported once", func() bool { return maps.Equal(n.finished(), once) })
			play(t, n, l.sizes)
		})
	}
}
