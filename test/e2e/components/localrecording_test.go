//go:build e2e

package components

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

type localRecording struct {
	Path, State string
	Parts       []localRecording
	Files       []struct {
		Path string
		Size int
	}
}

func localRecordings(t *testing.T, response string) []localRecording {
	t.Helper()
	var list struct {
		Data struct{ Recordings []localRecording }
	}
	if err := json.Unmarshal([]byte(response), &list); err != nil {
		t.Fatalf("%v: %s", err, response)
	}
	return list.Data.Recordings
}

// TestLocalRecordingsOverREST: a backend lists an MP4 recording, ffmpeg decodes it from a signed
// URL, and DELETE removes it from the disk once it has ended.
func TestLocalRecordingsOverREST(t *testing.T) {
	t.Parallel()
	n, room := startWithVideo(t, "standup", nil)
	recorder := n.add(room, "recording", map[string]any{"format": "mp4"})
	var path, video string
	listed := func(response, state string) bool {
		for _, r := range localRecordings(t, response) {
			for _, f := range r.Files {
				if r.State == state && strings.HasSuffix(f.Path, ".mp4") && f.Size > 30_000 {
					path, video = r.Path, f.Path
					return true
				}
			}
		}
		return false
	}
	await := func(state string) {
		t.Helper()
		testkit.Within(t, limit, "a video is listed as "+state, func() bool {
			return listed(n.do(http.MethodGet, "/local-recording", "", http.StatusOK), state)
		})
	}
	await("recording")
	n.do(http.MethodDelete, path+"?force=true", "", http.StatusConflict)
	n.do(http.MethodDelete, "/room/"+room+"/component/"+recorder.ID, "", http.StatusNoContent)
	await("finished")
	if response := n.typed(testkit.Doc(t, "docs/guides/recording.md", "Local recordings", 1)[0]); !listed(response, "finished") {
		t.Errorf("the documented command prints %s", response)
	}

	if status, _, _ := n.get(video); status != http.StatusUnauthorized {
		t.Errorf("without a token: %d", status)
	}
	n.decodes(signedPath(t, n.do(http.MethodPost, video+"/url", "", http.StatusCreated)))
	n.do(http.MethodGet, path+"/..%2F..%2F..%2Ffile_component_sources%2Fbars.h264", "", http.StatusNotFound)
	n.do(http.MethodDelete, "/local-recording/standup/..", "", http.StatusNotFound)

	n.do(http.MethodDelete, path, "", http.StatusNoContent)
	n.do(http.MethodGet, video, "", http.StatusNotFound)
	if left, _ := os.ReadDir(filepath.Join(n.resources, "raw_recordings", room)); len(left) > 0 {
		t.Errorf("left on the disk: %v", left)
	}
}
