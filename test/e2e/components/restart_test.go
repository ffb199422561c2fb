//go:build e2e

package components

import (
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

// A server without a configured key is killed, and then stopped.
func TestEncoderAndCameraAfterARestart(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{"FJ_SECRET_KEY_BASE": ""}}
	n.restart()
	stage := n.room("stage")
	key := n.streamKey(stage, n.person(stage).id)
	player := n.person(stage).token

	cam, lobby := camera.Start(t, camera.Options{GOP: 15}), n.room("lobby")
	n.do(http.MethodPost, "/room/lobby/invitation", "", http.StatusCreated)
	source := map[string]any{"sourceUri": cam.URL()}
	n.add(lobby, "rtsp", source)
	stream := n.add(lobby, "hls", nil)
	n.add(lobby, "recording", map[string]any{"format": "mp4"})
	videos := []string{n.awaitNewVideo(nil)}
	plays := func() {
		t.Helper()
		n.playable(lobby, stream)
		if out := tool(t, "ffmpeg", "-i", n.forPlayer("/hls/lobby/index.m3u8"), "-an", "-frames:v", "5", "-f", "framecrc", "-"); strings.Count(out, "\n0,") != 5 {
			t.Errorf("the stream decodes to: %s", out)
		}
	}
	for _, end := range []func(){func() { n.Kill(t) }, func() { n.Stop(t) }} {
		end()
		n.restart()
		stop := n.publishWHIP(stage, key, "white", "-g 25")
		n.play(&whepPlayer{token: player}, stage).shows(white)
		plays()
		stop()
		videos = append(videos, n.awaitNewVideo(videos))
	}

	// A backend that sets its room up again gets no error and no second camera.
	n.room(lobby)
	n.add(lobby, "rtsp", source)
	stream = n.add(lobby, "hls", nil)
	if shown := n.do(http.MethodGet, "/room/lobby", "", http.StatusOK); strings.Count(shown, `"properties"`) != 3 {
		t.Error(shown)
	}
	plays()

	n.do(http.MethodDelete, "/room/lobby", "", http.StatusNoContent)
	testkit.Within(t, limit, "the recording has ended", func() bool {
		return !strings.Contains(n.do(http.MethodGet, "/local-recording", "", http.StatusOK), `"state":"recording"`)
	})
	if list := localRecordings(t, n.do(http.MethodGet, "/local-recording", "", http.StatusOK)); len(list) != 1 || len(list[0].Parts) != len(videos) {
		t.Errorf("want one recording with %d parts: %+v", len(videos), list)
	}
	for _, video := range videos {
		n.decodes(signedPath(t, n.do(http.MethodPost, video+"/url", "", http.StatusCreated)))
	}
}

// awaitNewVideo returns the path of a running recording's MP4 file, once that has the frames that decodes needs.
func (n *node) awaitNewVideo(known []string) (path string) {
	n.t.Helper()
	testkit.Within(n.t, limit, "a new part is being recorded", func() bool {
		for _, r := range localRecordings(n.t, n.do(http.MethodGet, "/local-recording", "", http.StatusOK)) {
			for _, f := range r.Files {
				if r.State == "recording" && strings.HasSuffix(f.Path, ".mp4") && !slices.Contains(known, f.Path) {
					path = f.Path
				}
			}
		}
		return path != ""
	})
	name, err := url.PathUnescape(strings.TrimPrefix(path, "/local-recording/"))
	if err != nil {
		n.t.Fatal(err)
	}
	testkit.Within(n.t, limit, "the part has five frames", func() bool {
		// ffprobe fails until the first fragment is written.
		out, _ := exec.CommandContext(n.t.Context(), "ffprobe", "-show_packets", filepath.Join(n.resources, "raw_recordings", name)).Output()
		return strings.Count(string(out), "codec_type=video") > 5 // the last may be incomplete
	})
	return path
}
