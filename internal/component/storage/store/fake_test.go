package store

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// fakeStore is an S3 store in memory. The suite "components" uses a real one.
type fakeStore struct {
	target Target

	mu       sync.Mutex
	objects  map[string]string
	parts    map[string]map[int]string // by upload ID
	origins  map[string]string         // by key
	requests []string
	headers  http.Header // of the last request

	writeOnly   bool
	conditional string // how it treats If-None-Match: "" honours it, "ignore", "refuse"
	// fault may return a status and code. With applied set, the request takes effect all the same.
	fault func(r *http.Request) (status int, code string, applied bool)
}

func newFakeStore(t *testing.T) *fakeStore {
	s := &fakeStore{objects: map[string]string{}, origins: map[string]string{}, parts: map[string]map[int]string{}}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.target = Target{Endpoint: server.URL, Region: "us-east-1", Bucket: "media", AccessKeyID: "id", SecretAccessKey: "the secret"}
	return s
}

func (s *fakeStore) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *fakeStore) failAll(status int, code string) {
	s.set(func() { s.fault = func(*http.Request) (int, string, bool) { return status, code, false } })
}

func (s *fakeStore) contents() (objects map[string]string) {
	s.set(func() { objects = maps.Clone(s.objects) })
	return objects
}

func (s *fakeStore) count(request string) (n int) {
	s.set(func() {
		for _, r := range s.requests {
			if strings.Contains(r, request) {
				n++
			}
		}
	})
	return n
}

func bodyOf(r *http.Request) string {
	if !strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING") {
		text, _ := io.ReadAll(r.Body)
		return string(text)
	}
	var all strings.Builder
	for chunks := bufio.NewReader(r.Body); ; {
		line, _ := chunks.ReadString('\n')
		hex, _, _ := strings.Cut(line, ";")
		size, _ := strconv.ParseInt(hex, 16, 64)
		if size == 0 {
			return all.String()
		}
		_, _ = io.CopyN(&all, chunks, size)
		_, _ = chunks.Discard(2)
	}
}

func (s *fakeStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := bodyOf(r)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests, s.headers = append(s.requests, r.Method+" "+r.URL.RequestURI()), r.Header
	status, text, applied := 0, "", true
	if s.fault != nil {
		status, text, applied = s.fault(r)
	}
	if status == 0 {
		status, text = s.apply(r, body)
	} else if applied {
		s.apply(r, body)
	}
	if status >= 300 {
		text = "<Error><Code>" + text + "</Code><Message>from the test</Message></Error>"
	}
	w.Header().Set(metadataPrefix+originField, s.origins[strings.TrimPrefix(r.URL.Path, "/media/")])
	w.Header().Set("ETag", `"opaque"`)
	w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text)
}

func (s *fakeStore) apply(r *http.Request, body string) (status int, text string) {
	key, query := strings.TrimPrefix(r.URL.Path, "/media/"), r.URL.Query()
	object, there := s.objects[key]
	id := query.Get("uploadId")
	switch reads := r.Method == http.MethodGet || r.Method == http.MethodHead; {
	case s.writeOnly && (reads || r.Method == http.MethodDelete):
		return 403, "AccessDenied"
	case query.Has("list-type"):
		for key, object := range s.objects {
			text += fmt.Sprintf("<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(object))
		}
		return 200, "<ListBucketResult>" + text + "</ListBucketResult>"
	case reads && there:
		return 200, object
	case reads:
		return 404, "NoSuchKey"
	case query.Has("uploads"):
		id = strconv.Itoa(len(s.requests)) + "-" + key
		s.parts[id] = map[int]string{}
		return 200, "<InitiateMultipartUploadResult><UploadId>" + id + "</UploadId></InitiateMultipartUploadResult>"
	case id != "" && (s.parts[id] == nil || !strings.HasSuffix(id, "-"+key)):
		return 404, "NoSuchUpload"
	case r.Method == http.MethodDelete:
		delete(s.parts, id)
		return 204, ""
	case query.Has("partNumber"):
		number, _ := strconv.Atoi(query.Get("partNumber"))
		s.parts[id][number] = body
		return 200, ""
	case r.Header.Get("If-None-Match") != "" && s.conditional == "refuse":
		return 501, "NotImplemented"
	case r.Header.Get("If-None-Match") == "*" && s.conditional == "" && there:
		return 412, "PreconditionFailed"
	case id != "":
		body = ""
		for _, number := range slices.Sorted(maps.Keys(s.parts[id])) {
			body += s.parts[id][number]
		}
		delete(s.parts, id)
		text = "<CompleteMultipartUploadResult><Bucket>media</Bucket></CompleteMultipartUploadResult>"
	}
	s.objects[key], s.origins[key] = body, r.Header.Get(metadataPrefix+originField)
	return 200, text
}

// testNode is the uploads of one run of a node.
type testNode struct {
	*Uploads
	t        *testing.T
	root     string
	outcomes chan Outcome
}

func startNode(t *testing.T, o Options) *testNode {
	if o.Root == "" {
		o.Root = t.TempDir()
	}
	n := &testNode{t: t, root: o.Root, outcomes: make(chan Outcome, 100)}
	o.Report = func(o Outcome) { n.outcomes <- o }
	n.Uploads = New(context.Background(), o)
	t.Cleanup(n.stop)
	n.Resume(func(string, Entry) error { return nil }, "streams")
	return n
}

func (n *testNode) stop() {
	if err := n.Close(context.Background()); err != nil {
		n.t.Error(err)
	}
}

func (n *testNode) outcome() Outcome {
	n.t.Helper()
	select {
	case o := <-n.outcomes:
		return o
	case <-time.After(time.Minute):
		n.t.Fatalf("no outcome: %+v", n.Status())
		return Outcome{}
	}
}

// uploaded expects a success, and returns its prefix.
func (n *testNode) uploaded() string {
	n.t.Helper()
	o := n.outcome()
	if o.Err != nil || !o.Uploaded {
		n.t.Fatalf("%+v", o)
	}
	return strings.TrimPrefix(o.Location, "s3://media/")
}

// streamFiles are those of a stream. All streams have files of the same sizes.
func streamFiles(number int) map[string]string {
	segment, header := fmt.Sprintf("segment_%d.m4s", number), fmt.Sprintf("header_%d.mp4", number)
	return map[string]string{
		"index.m3u8": "#EXTM3U\nmedia.m3u8", "media.m3u8": "#EXT-X-MAP:URI=\"" + header + "\"\n" + segment + "\n",
		header: fmt.Sprint("header ", number), segment: fmt.Sprint("segment ", number),
	}
}

// record writes a recording of room "r", and finishes it.
func (n *testNode) record(name string, e Entry, files map[string]string) {
	n.t.Helper()
	e.Room, e.Prefix = "r", "r"
	up, err := n.Begin(filepath.Join(n.root, "streams", "r", name), e)
	if err != nil {
		n.t.Fatal(err)
	}
	for name, text := range files {
		if strings.HasSuffix(name, ".m3u8") {
			name = up.Playlist(name)
		}
		if err := os.WriteFile(filepath.Join(up.Folder(), name), []byte(text), 0o644); err != nil {
			n.t.Fatal(err)
		}
	}
	up.Finish(nil)
}

func (s *fakeStore) hls() Entry { return Entry{Kind: kindHLS, Target: &s.target} }

// expect compares the whole bucket with the files of each prefix.
func (s *fakeStore) expect(t *testing.T, prefixes map[string]map[string]string) {
	t.Helper()
	want := map[string]string{}
	for prefix, files := range prefixes {
		for name, text := range files {
			want[prefix+"/"+name] = text
		}
	}
	if got := s.contents(); !maps.Equal(got, want) {
		t.Errorf("the bucket has %.40q, want %.40q", got, want)
	}
}
