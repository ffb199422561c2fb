package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
)

// liveStreams has a live stream for each of its rooms. Every file exists, and holds its name and
// the query of the request.
type liveStreams map[string]bool

func (l liveStreams) Live(room string, _ int64) bool { return l[room] }

func (liveStreams) OpenStored(context.Context, string, int64, string) (httpapi.StreamFile, int) {
	return nil, 0
}

func (liveStreams) OpenAnywhere(context.Context, string, int64, string, url.Values) (httpapi.StreamFile, int) {
	return nil, 0
}

func (liveStreams) Open(_ context.Context, _ string, _ int64, name string, query url.Values) (httpapi.StreamFile, int) {
	return streamFile{strings.NewReader(name + query.Encode())}, http.StatusOK
}

type streamFile struct{ *strings.Reader }

func (streamFile) Close() error       { return nil }
func (streamFile) ModTime() time.Time { return time.Time{} }

// writeFiles creates files below a folder. Each holds its name.
func writeFiles(t *testing.T, folder string, names ...string) {
	t.Helper()
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// fetch makes a GET request without the API token; headers are pairs of name and value.
func fetch(api http.Handler, target string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w
}

func TestViewersGetPlaylistsAndMediaOnly(t *testing.T) {
	media := []string{"index.m3u8", "g2QABXZpZGVv.m3u8", "muxed_header_g2QABXZpZGVv_part_0.mp4", "muxed_segment_0_g2QABXZpZGVv.m4s"}
	private := []string{"upload.json", "upload.json.new", "index.m3u8.new", "report.json", ".hidden.m3u8", ".m3u8", "notes", "track.msr"}
	resources := t.TempDir()
	writeFiles(t, filepath.Join(resources, "recordings", "stored"), append(media, private...)...)
	api := newTestAPI(func(o *httpapi.Options) { o.Resources, o.Streams = resources, liveStreams{"live": true} })
	for _, folder := range []string{"/hls/live/", "/recording/stored/"} {
		for _, name := range media {
			if w := fetch(api, folder+name); w.Code != http.StatusOK || w.Body.String() != name {
				t.Errorf("%s%s: %d %s", folder, name, w.Code, w.Body)
			}
		}
		for _, name := range append(private, "upload.json/", "upload%2Ejson", "upload.json?x=.m3u8") {
			if w := fetch(api, folder+name); w.Code != http.StatusNotFound || w.Body.String() != `{"errors":"File not found"}` {
				t.Errorf("%s%s: %d %s", folder, name, w.Code, w.Body)
			}
		}
	}
}

func TestListOfStreamsIsRefusedWhileANodeIsMissing(t *testing.T) {
	var down []string
	stored := testArchive(t, t.TempDir())
	stored.Routed, stored.Down = true, func() []string { return down }
	stored.Own.Streams = t.TempDir()
	api := newTestAPI(func(o *httpapi.Options) { o.Archive = stored })

	if status, body := do(t, api, http.MethodGet, "/recording", ""); status != http.StatusOK {
		t.Errorf("with all nodes: %d %s", status, body)
	}

	down = []string{"f2@host"}
	status, body := do(t, api, http.MethodGet, "/recording", "")
	if status != http.StatusServiceUnavailable || !strings.Contains(body, "The streams of f2@host are not known") {
		t.Errorf("without a node: %d %s", status, body)
	}

	if status, body := do(t, api, http.MethodGet, "/recording?node=self", ""); status != http.StatusOK {
		t.Errorf("this node's streams: %d %s", status, body)
	}
}
