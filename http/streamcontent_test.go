package httpapi_test

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

func TestPlaylistsAreCompressed(t *testing.T) {
	resources := t.TempDir()
	writeFiles(t, filepath.Join(resources, "recordings", "stored"), "v.m3u8", "s.m4s", "i.mp4")
	api := newTestAPI(func(o *httpapi.Options) { o.Resources, o.Streams = resources, liveStreams{"live": true} })
	for _, folder := range []string{"/hls/live/", "/recording/stored/"} {
		for accepted, compressed := range map[string]bool{"": false, "br": false, "gzip;q=0, *": false, "br, GZIP": true, "gzip; q=0.5": true, "*": true} {
			w := fetch(api, folder+"v.m3u8", "Accept-Encoding", accepted)
			if h := w.Header(); (h.Get("Content-Encoding") == "gzip") != compressed || h.Get("Vary") != "Accept-Encoding" || h.Get("Content-Length") != strconv.Itoa(w.Body.Len()) {
				t.Errorf("%s for %q: %v", folder, accepted, h)
			}
			body, err := io.Reader(w.Body), error(nil)
			if compressed {
				if body, err = gzip.NewReader(body); err != nil {
					t.Fatal(err)
				}
			}
			if text, err := io.ReadAll(body); err != nil || string(text) != "v.m3u8" {
				t.Errorf("%s for %q: %q, %v", folder, accepted, text, err)
			}
		}
		if w := fetch(api, folder+"v.m3u8", "Accept-Encoding", "gzip", "Range", "bytes=2-"); w.Body.String() != "m3u8" {
			t.Errorf("a range of %s: %q", folder, w.Body)
		}
		for _, name := range []string{"s.m4s", "i.mp4"} {
			if w := fetch(api, folder+name, "Accept-Encoding", "gzip"); w.Body.String() != name || w.Header().Get("Content-Type") != "video/mp4" {
				t.Errorf("%s%s: %v", folder, name, w.Header())
			}
		}
	}
}

// pastStreams decides by the words in a room's ID.
type pastStreams struct{}

func (pastStreams) Serves(room string, _ int64) bool              { return strings.Contains(room, "here") }
func (pastStreams) Appends(string) bool                           { return false }
func (pastStreams) OpenEarlier(string, string) httpapi.StreamFile { return nil }

func (pastStreams) Locate(_ context.Context, room string, _ int64) (string, bool) {
	if strings.Contains(room, "other") {
		return "other:1", strings.Contains(room, "live")
	}
	return "", false
}

func TestStreamsThatHaveEnded(t *testing.T) {
	api := newTestAPI(func(o *httpapi.Options) {
		o.Streams, o.PastStreams = liveStreams{}, pastStreams{}
		o.RoomElsewhere = func(context.Context, room.ID) (string, bool, error) { return "", false, nil }
	})
	for path, want := range map[string]int{
		"/hls/here/index.m3u8":            http.StatusOK,
		"/hls/here-other/index.m3u8":      http.StatusOK,
		"/hls/here-other-live/index.m3u8": http.StatusMovedPermanently,
		"/hls/here-other-live/v.m3u8":     http.StatusOK,
		"/hls/other/s.m4s":                http.StatusMovedPermanently,
		"/hls/none/index.m3u8":            http.StatusNotFound,
	} {
		if w := fetch(api, path); w.Code != want || want == http.StatusMovedPermanently && w.Header().Get("Location") != "http://other:1"+path {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
	}
}
