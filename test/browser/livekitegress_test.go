//go:build e2e

package browser

import (
	"image/jpeg"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// startApplications runs livekit/applications.mjs beside a node that records to a bucket.
func startApplications(t *testing.T) (*page, *testkit.Bucket) {
	t.Helper()
	_, backend, bucket := startRecordingBackend(t, "livekit/applications.mjs", 1)
	return backend, bucket
}

func startRecordingBackend(t *testing.T, program string, nodes int) (*lkLab, *page, *testkit.Bucket) {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	bucket := testkit.StartBucket(t)
	host, _, _ := net.SplitHostPort(spanlab.Balancer)
	store, hooks := host+":9500", "http://"+host+":9400"
	env := map[string]string{
		"FJ_COMPONENTS_USED": "recording hls", "FJ_MIN_FREE_DISK": "0", "FJ_LIVEKIT_WEBHOOK_URL": hooks + "/all",
		"FJ_S3_ENDPOINT": "http://" + store, "FJ_S3_BUCKET": testkit.BucketName, "FJ_S3_REGION": "us-east-1", "FJ_S3_PATH_PREFIX": "not-for-egress",
		"FJ_S3_ACCESS_KEY_ID": testkit.BucketKey, "FJ_S3_SECRET_ACCESS_KEY": testkit.BucketSecret,
	}
	if nodes == 1 { // for a restart
		env["FJ_RESOURCES_BASE_PATH"] = t.TempDir()
	}
	l := startLiveKit(t, lkSetup{nodes: nodes, env: env})
	listener, err := l.Clients.Listen("tcp", store)
	if err != nil {
		t.Fatal(err)
	}
	startLink(t, listener, func() (net.Conn, error) {
		return new(net.Dialer).DialContext(t.Context(), "tcp", strings.TrimPrefix(bucket.URL, "http://"))
	})
	processes := startBridge(t, "node", lkProcesses, l.Clients)
	t.Cleanup(processes.close)
	backend := processes.openProgram(t, program, "livekit-server-sdk", "applications")
	backend.call("listen", map[string]any{
		"url": "http://" + l.Nodes[0].Address, "credentials": []string{lkKey, lkSecret}, "hookOrigin": hooks,
		"bucket": map[string]string{"endpoint": "http://" + store, "accessKey": testkit.BucketKey, "secret": testkit.BucketSecret, "region": "us-east-1", "bucket": testkit.BucketName},
	}, nil)
	return l, backend, bucket
}

func TestLiveKitStartEgressRecords(t *testing.T) {
	overlap(t, light)
	backend, bucket := startApplications(t)
	var key string
	backend.call("withStartEgress", nil, &key)
	checkRecorded(t, filepath.Join(bucket.Folder, key), 0)
}

func TestDocsEgress(t *testing.T) {
	overlap(t, light)
	const guide = "docs/guides/egress.md"
	backend, bucket := startApplications(t)

	var key string
	backend.call("followGuide", map[string]any{
		"start": testkit.Block(t, guide, "Record a room", "js"),
		"stop":  testkit.Block(t, guide, "Stop the egress", "js"),
	}, &key)
	if !regexp.MustCompile(`^talks/talk-\d{4}-\d\d-\d\dT\d{6}\.mp4$`).MatchString(key) {
		t.Fatalf("the result names %q", key)
	}

	checkRecorded(t, filepath.Join(bucket.Folder, key), 1280)
}

// Four applications record as livekit/applications.mjs says, and the bucket then has exactly their keys.
func TestLiveKitApplicationsRecord(t *testing.T) {
	overlap(t, light)
	backend, bucket := startApplications(t)
	var expected, stored []string
	var keys [][]string // by application
	backend.call("record", nil, &keys)
	for i, width := range []int{1280, 720, 1280, 640} {
		for _, key := range keys[i] {
			checkRecorded(t, filepath.Join(bucket.Folder, key), width)
		}
		expected = append(expected, keys[i]...)
	}
	_ = fs.WalkDir(os.DirFS(bucket.Folder), ".", func(key string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !strings.HasPrefix(key, ".") && (!strings.HasSuffix(key, ".jpeg") || slices.Contains(expected, key)) {
			stored = append(stored, key)
		}
		return err
	})
	if slices.Sort(expected); len(expected) != 6 || !slices.Equal(expected, slices.Sorted(slices.Values(stored))) {
		t.Errorf("the bucket has %q, want %q", stored, expected)
	}
}

// checkRecorded expects the tone and the white camera of livekit/applications.mjs.
func checkRecorded(t *testing.T, name string, width int) {
	t.Helper()
	if filepath.Ext(name) == ".jpeg" {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if image, err := jpeg.DecodeConfig(file); err != nil || image.Width != 320 || image.Height != 180 {
			t.Errorf("%s: %+v, %v", name, image, err)
		}
		return
	}
	m := avsync.Decode(t, name)
	hasCamera := len(m.Flashes(60)) > 0 && slices.Equal(widths(m), []int{width})
	if len(m.Errors) > 0 || len(m.Beeps()) == 0 || hasCamera != (filepath.Ext(name) == ".mp4") {
		t.Errorf("%s has the widths %v, white from %.1f and the tone from %.1f: %q", name, widths(m), m.Flashes(60), m.Beeps(), m.Errors)
	}
}
