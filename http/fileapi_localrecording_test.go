package httpapi_test

import (
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/services/archive"
)

// library has recordings of the room r, which all have the same files.
type library struct {
	folder string
	list   []archive.Recording
}

const timedPart = "part_2026-12-26 01:02:03.000000Z"

func (l *library) Names(room string) (names []archive.Recording, _ error) {
	for _, r := range l.list {
		if room == "" || r.Room == room {
			names = append(names, archive.Recording{Room: r.Room, Part: r.Part, Started: r.Started})
		}
	}
	return names, nil
}

// Newest omits none, which leaves the limit and the search to the archive.
func (l *library) Newest(int, map[[2]string]bool, func(string) bool) ([]archive.Recording, int, error) {
	names, err := l.Names("")
	return names, 0, err
}

func (l *library) Describe(room, part string) (archive.Recording, error) {
	for _, r := range l.list {
		if r.Room == room && r.Part == part {
			return r, nil
		}
	}
	return archive.Recording{}, fs.ErrNotExist
}

func (l *library) Open(room, _, name string) (*os.File, error) {
	if room != "r" {
		return nil, fs.ErrNotExist
	}
	return os.OpenInRoot(l.folder, name)
}

func (l *library) Delete(_, part string) error {
	l.list = slices.DeleteFunc(l.list, func(r archive.Recording) bool { return r.Part == part })
	return nil
}

// testArchive has a recording in each state, named after it, and the newer timedPart.
func testArchive(t *testing.T, resources string) *archive.Archive {
	t.Helper()
	l := &library{folder: t.TempDir()}
	writeFiles(t, l.folder, "a.mp4", "report.json", "sound.msr")
	files := []archive.File{{Name: "a.mp4", Size: 5}, {Name: "report.json", Size: 11}}
	for _, state := range []archive.State{archive.Running, archive.Uploading, archive.Finished} {
		l.list = append(l.list, archive.Recording{Room: "r", Part: string(state), State: state, Files: files})
	}
	l.list = append(l.list, archive.Recording{Room: "r", Part: timedPart, Started: time.Date(2026, 12, 26, 1, 2, 3, 0, time.UTC), State: archive.Finished, Files: files})
	return &archive.Archive{Own: archive.Node{
		Name: "n@h", Address: "test:1234", Library: l, Streams: filepath.Join(resources, "recordings"),
		Live: func(string) bool { return false },
		Pending: func(folder string) bool {
			_, err := os.Stat(filepath.Join(folder, "upload.json"))
			return err == nil
		},
	}}
}

func expectAnswer(t *testing.T, api http.Handler, method, target, body string, status int, text string) {
	t.Helper()
	answer := drive(t, api, method, target, body)
	got, _ := io.ReadAll(answer.Body)
	if answer.StatusCode != status || !strings.Contains(string(got), text) {
		t.Errorf("%s %s: %d %s, want %d %s", method, target, answer.StatusCode, got, status, text)
	}
}

const timedPath = "/local-recording/r/part_2026-12-26%2001:02:03.000000Z"

func TestListLocalRecordings(t *testing.T) {
	api, _ := signingAPI(t, false)
	expectAnswer(t, api, "GET", "/local-recording?limit=1", "", 200, `{"data":{"total":4,"recordings":[{"node":"n@h","roomId":"r","part":"`+timedPart+
		`","path":"`+timedPath+`","startedAt":"2026-12-26T01:02:03Z","state":"finished","size":16,"files":[{"name":"a.mp4","path":"`+timedPath+
		`/a.mp4","size":5},{"name":"report.json","path":"`+timedPath+`/report.json","size":11}]}],"missingNodes":[]}}`)
	expectAnswer(t, api, "GET", "/local-recording?roomId=other", "", 200, `{"data":{"total":0,"recordings":[],"missingNodes":[]}}`)
}

func TestDownloadLocalRecording(t *testing.T) {
	api, _ := signingAPI(t, false)
	for name, kind := range map[string]string{"a.mp4": "video/mp4", "report.json": "application/json; charset=utf-8", "sound.msr": "application/octet-stream"} {
		h := expectFile(t, api, timedPath+"/"+name, 200, name, "Authorization", "Bearer token", "Accept", "video/mp4")
		if h.Get("Content-Type") != kind || h.Get("Content-Disposition") != "attachment; filename="+name || !strings.Contains(h.Get("Cache-Control"), "private") {
			t.Errorf("%s: %v", name, h)
		}
	}
	signed := sign(t, api, timedPath+"/a.mp4/url", "")
	if w := fetch(api, signed.URL, "Range", "bytes=2-3"); w.Code != http.StatusPartialContent || w.Body.String() != "mp" || !signed.Required {
		t.Errorf("a range of %+v: %d %s", signed, w.Code, w.Body)
	}
	expectFile(t, api, signed.URL, 200, "a.mp4", "Range", "bytes=0-0,2-2")
	expectFile(t, api, strings.Replace(signed.Path, "a.mp4", "report.json", 1), 403, "Invalid signature")
	expectFile(t, api, strings.Replace(signed.Path, timedPath, "/local-recording/r/finished", 1), 403, "Invalid signature")
	expectAnswer(t, api, "POST", timedPath+"/none.mp4/url", "", 404, "File not found")
}

func TestPendingUploadsAreDeletedOnlyByForce(t *testing.T) {
	api, _ := signingAPI(t, false)
	for target, force := range map[string][2]string{
		"/recording/a2": {"?force=true", ""}, "/recording/b2": {"", `{"force":true}`}, "/local-recording/r/uploading": {"?force=1", ""},
	} {
		expectAnswer(t, api, "DELETE", target, "", 409, "has not been uploaded yet (on node n@h). Wait for the upload, or add ?force=true")
		expectAnswer(t, api, "DELETE", target+"?force=false", "", 409, "force=true")
		expectAnswer(t, api, "DELETE", target+"?force=maybe", "", 400, "Expected force to be true or false")
		expectAnswer(t, api, "DELETE", target+force[0], force[1], 204, "")
		expectAnswer(t, api, "DELETE", target, "", 404, "Recording not found")
	}
	expectAnswer(t, api, "DELETE", "/local-recording/r/recording?force=true", "", 409, "still being written")
}
