//go:build e2e

package components

// Data folders that releases have left, see docs/develop/formats.md. Each is opened by a real start, alone and in a cluster.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/bluenviron/gortmplib"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
)

// The samples name these ports, which testkit.FreePorts never returns.
const sampleBucketPort, sampleCameraPort, sampleRTMPPort = 9401, 9402, 9403

const samplePassword = "camera-password"

// unpackSample makes a data folder. The name of each file is its escaped path, because a module may have no path with a colon.
func unpackSample(t *testing.T, sample string) (folder string) {
	t.Helper()
	folder, sample = t.TempDir(), filepath.Join(testkit.Root(t), "testdata/formats", sample)
	for _, file := range must(os.ReadDir(sample)) {
		name := filepath.Join(folder, must(url.QueryUnescape(file.Name())))
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil || os.WriteFile(name, must(os.ReadFile(filepath.Join(sample, file.Name()))), 0o600) != nil {
			t.Fatal(name, err)
		}
	}
	return folder
}

// lines collects what a partner has received.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) add(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.WriteString(line + "\n")
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// serveRTMP notes the URL of each publisher, with its stream key, once that has sent something.
func serveRTMP(t *testing.T, port int) (published *lines) {
	t.Helper()
	published = &lines{}
	listener := must(net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)))
	var all sync.WaitGroup
	t.Cleanup(func() {
		_ = listener.Close()
		all.Wait()
	})

	serve := func(conn net.Conn) {
		defer conn.Close()
		c := &gortmplib.ServerConn{RW: conn}
		if c.Initialize() != nil || c.AcceptConn() != nil || !c.Publish || c.AcceptAction() != nil {
			return
		}
		if _, err := c.Read(); err == nil {
			published.add(c.URL.Path)
		}
		_, _ = io.Copy(io.Discard, conn)
	}
	all.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			all.Go(func() { serve(conn) })
		}
	})
	return published
}

// sampleServers are the nodes of one layout. The first has the sample's folder.
type sampleServers struct {
	t        *testing.T
	nodes    []*node
	webhooks lines
}

// inEachLayout runs them in turn, because they have the same room.
func inEachLayout(t *testing.T, sample string, check func(*sampleServers)) {
	t.Helper()
	t.Run(sample, func(t *testing.T) {
		t.Parallel()
		for layout, names := range map[string][]string{"alone": {""}, "in a cluster": {"a@localhost", "b@localhost"}} {
			t.Run(layout, func(t *testing.T) { check(newSampleServers(t, sample, names)) })
		}
	})
}

func newSampleServers(t *testing.T, sample string, names []string) *sampleServers {
	t.Helper()
	s := &sampleServers{t: t}
	backend := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.webhooks.add(string(body))
	}))
	t.Cleanup(backend.Close)

	epmd := fmt.Sprint(mapper.Start(t).Port())
	for _, name := range names {
		n := &node{t: t, resources: t.TempDir(), env: map[string]string{
			"FJ_COMPONENTS_USED": "hls rtsp file recording rtmp", "FJ_RTMP_ALLOW": "127.0.0.1", "FJ_WEBHOOK_URL": backend.URL,
		}}
		if name == "" {
			n.env["FJ_SECRET_KEY_BASE"] = ""
		} else {
			n.env["FJ_ROOM_ROUTING"], n.env["FJ_DIST_ENABLED"] = "spanning", "true"
			n.env["FJ_DIST_NODE_NAME"], n.env["FJ_DIST_NODES"] = name, strings.Join(names, " ")
			n.env["FJ_DIST_EPMD"], n.env["ERL_EPMD_PORT"] = "external", epmd
		}
		s.nodes = append(s.nodes, n)
	}
	s.nodes[0].resources = unpackSample(t, sample)

	ofCluster := must(filepath.Glob(filepath.Join(s.nodes[0].resources, "state", "*@*.db")))
	if len(names) == 1 && len(ofCluster) == 1 { // a single server takes the file of a node only under its own name
		if err := os.Rename(ofCluster[0], filepath.Join(filepath.Dir(ofCluster[0]), "standalone_1.db")); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *sampleServers) start() {
	s.t.Helper()
	for _, n := range s.nodes {
		n.restart()
	}
	for _, n := range s.nodes {
		testkit.Within(s.t, limit, "the node is ready", n.Ready)
	}
}

func (s *sampleServers) stop() {
	s.t.Helper()
	for _, n := range s.nodes {
		n.Signal(s.t, syscall.SIGTERM)
	}
	for _, n := range s.nodes {
		n.WaitExit(s.t, limit)
	}
}

// shows waits until the last node has all of some texts in a room.
func (s *sampleServers) shows(room string, texts ...string) {
	s.t.Helper()
	var body string
	defer func() { s.t.Logf("the room: %s", body) }()
	testkit.Within(s.t, limit, fmt.Sprintf("the room has %q", texts), func() bool {
		if crashed := s.webhooks.String(); strings.Contains(crashed, "component_crashed") {
			s.t.Fatalf("a component has crashed: %s", crashed)
		}
		_, body, _ = s.nodes[len(s.nodes)-1].Do(http.MethodGet, "/room/"+room, "")
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) })
	})
}

var reportedKey = regexp.MustCompile(`"location":"s3://` + testkit.BucketName + `/([^"]*)"`)

// reported waits for a number of locations in the bucket, and returns their keys.
func (s *sampleServers) reported(count int) (keys []string) {
	s.t.Helper()
	defer func() { s.t.Logf("the webhooks: %s", &s.webhooks) }()
	testkit.Within(s.t, limit, "the uploads are reported", func() bool {
		keys = nil
		for _, match := range reportedKey.FindAllStringSubmatch(s.webhooks.String(), -1) {
			keys = append(keys, match[1])
		}
		keys = slices.Compact(slices.Sorted(slices.Values(keys)))
		return len(keys) >= count
	})
	return keys
}

// hideSecrets reads backups, which have no free pages with earlier records.
func (s *sampleServers) hideSecrets() {
	s.t.Helper()
	for _, n := range s.nodes {
		backup := n.do(http.MethodGet, "/backup", "", http.StatusOK)
		for _, secret := range []string{samplePassword, testkit.BucketSecret, "/key-of-"} {
			if strings.Contains(backup, secret) {
				s.t.Errorf("the state file has %q in clear text", secret)
			}
		}
	}
}

// TestSamplesKeepTheirSecrets has one test for all samples, because they name the same partners.
func TestSamplesKeepTheirSecrets(t *testing.T) {
	t.Parallel()
	bucket := testkit.StartBucketAt(t, sampleBucketPort)
	camera.Start(t, camera.Options{Port: sampleCameraPort, Password: samplePassword, GOP: 8})
	published := serveRTMP(t, sampleRTMPPort)

	for sample, streams := range map[string]bool{
		"state-1/secrets-standalone": false, "state-1/secrets-spanning": false,
		"state-3/secrets-standalone": true, "secrets-1/standalone": true,
	} {
		inEachLayout(t, sample, func(s *sampleServers) { s.useSecrets(strings.ReplaceAll(sample, "/", "-"), streams, published, bucket) })
	}
	inEachLayout(t, "state-2/secrets-standalone", func(s *sampleServers) {
		s.breakKeyFile()
		s.useSecrets("state-2-secrets-standalone", false, published, bucket)
	})
	inEachLayout(t, "secrets-1/erased", func(s *sampleServers) { s.mendErasedSecrets("state-1-secrets-standalone") })
	inEachLayout(t, "progress-1/second-key", func(s *sampleServers) { s.reportSecondKey(bucket) })
}

// useSecrets takes a room with a camera, a recording and a stream to the bucket, and perhaps one to the RTMP server.
func (s *sampleServers) useSecrets(room string, streams bool, published *lines, bucket *testkit.Bucket) {
	t, key := s.t, "/live/key-of-"+room+"\n"
	t.Helper()
	for isFirst := true; ; isFirst = false {
		before := strings.Count(published.String(), key)
		s.start()
		s.shows(room, `"type":"video"`, `"type":"recording"`, `"type":"hls"`)
		testkit.Within(t, limit, "the RTMP server gets the stream", func() bool { return !streams || strings.Count(published.String(), key) > before })
		s.hideSecrets()
		if !isFirst {
			break
		}
		s.stop()
	}

	s.shows(room, `"playable":true`)
	s.nodes[0].do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
	for _, key := range s.reported(2) {
		location := filepath.Join(bucket.Folder, key)
		var played string
		if strings.Contains(key, "/part_") { // the first part, which may have ended before the camera's first frame
			played = slices.Max(append(must(filepath.Glob(filepath.Join(location, "..", "part_*", "*.mp4"))), ""))
			must(os.ReadFile(filepath.Join(location, "report.json")))
		} else {
			played = filepath.Join(location, "index.m3u8")
		}
		if m := avsync.Decode(t, played); len(m.Frames) == 0 {
			t.Errorf("%s has no picture: %q", key, m.Errors)
		}
	}
}

// breakKeyFile leaves the node no way to read or to create upload.key, also as root. The sample's own journals then cannot be opened.
func (s *sampleServers) breakKeyFile() {
	folder := s.nodes[0].resources
	key := filepath.Join(folder, "upload.key")
	if err := errors.Join(os.Remove(key), os.Mkdir(key, 0o700), os.RemoveAll(filepath.Join(folder, "temporary_hls"))); err != nil {
		s.t.Fatal(err)
	}
}

// mendErasedSecrets follows the upgrade step in the changelog.
func (s *sampleServers) mendErasedSecrets(room string) {
	s.t.Helper()
	problems := []string{"option sourceUri was erased", "option credentials.secretAccessKey was erased", "option s3.secretAccessKey was erased"}
	s.start()
	s.shows(room, problems...)
	s.stop()
	s.start()
	s.shows(room, problems...)

	n := s.nodes[0]
	id := regexp.MustCompile(`"id":"([^"]*)","properties":\{[^}]*"sourceUri"`).FindStringSubmatch(n.do(http.MethodGet, "/room/"+room, "", http.StatusOK))
	if id == nil {
		s.t.Fatal("the room has no camera")
	}
	n.do(http.MethodDelete, "/room/"+room+"/component/"+id[1], "", http.StatusNoContent)
	n.do(http.MethodPost, "/room/"+room+"/component", `{"type":"rtsp","options":{"sourceUri":"sealed:"}}`, http.StatusBadRequest)
	n.add(room, "rtsp", map[string]any{"sourceUri": fmt.Sprintf("rtsp://admin:%s@127.0.0.1:%d/camera", samplePassword, sampleCameraPort)})
	s.shows(room, `"type":"video"`)
	n.do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
}

// reportSecondKey takes a node of 0.7.0 that was killed between an upload and its report. The sample also has the bucket.
func (s *sampleServers) reportSecondKey(bucket *testkit.Bucket) {
	t, objects := s.t, filepath.Join(s.nodes[0].resources, "bucket", "lessons")
	t.Helper()
	lessons := filepath.Join(bucket.Folder, "lessons")
	if err := os.CopyFS(lessons, os.DirFS(objects)); err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(lessons)
	whole := must(filepath.Glob(filepath.Join(objects, "talk_*.ogg")))[0]

	s.start()
	s.reported(1)
	s.stop()
	s.start()
	for _, key := range s.reported(1) {
		object, err := os.ReadFile(filepath.Join(bucket.Folder, key))
		if err != nil || !bytes.Equal(object, must(os.ReadFile(whole))) || len(must(os.ReadDir(lessons))) != 2 {
			t.Errorf("the location is %s, and the bucket has %v: %v", key, must(os.ReadDir(lessons)), err)
		}
	}
}
