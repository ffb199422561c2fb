//go:build e2e

package image

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// Every former guest knows a room's id.
func TestRoomIDOpensNoStream(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg")
	const url = "http://192.0.2.1:8080"
	lab, token := acmelab.New(t, acmelab.Options{}), rand.Text()
	s, viewer := newDockerServer(t, lab, "192.0.2.1"), lab.AddHost("192.0.2.9/24")

	s.shell(t, "docker run --detach --name fjord --publish 8080:8080 --volume resources:/app/fishjam_resources "+
		"--env FJ_SERVER_API_TOKEN="+token+" --env FJ_HOST=192.0.2.1:8080 fjord")
	s.shell(t, "ffmpeg -nostdin -loglevel error -f lavfi -i color=white:size=160x90:rate=10:duration=1 -c:v libx264 -bf 0 -pix_fmt yuv420p white.mp4 && "+
		"chmod a+r white.mp4 && docker cp white.mp4 fjord:/app/fishjam_resources/file_component_sources/")
	backend := testkit.ReachFrom(viewer, url, nil).As(token)
	testkit.Within(t, 20*time.Second, "the server is ready", backend.Ready)

	request := func(method, path, body string) (text string) {
		t.Helper()
		status, text, err := backend.Do(method, path, body)
		if err != nil || status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: %d %s %v", method, path, status, text, err)
		}
		return text
	}

	playsOnlyIfSigned := func(stream string) {
		t.Helper()
		testkit.Within(t, time.Minute, stream+" has a playlist", func() bool {
			status, _, _ := backend.Do(http.MethodGet, stream+"/index.m3u8", "")
			return status == http.StatusOK
		})

		out, err := lab.Curl(viewer, "--write-out", " %{http_code}", url+stream+"/index.m3u8")
		if err != nil || !strings.HasSuffix(out, " 401") {
			t.Errorf("%s by its id: %v: %s", stream, err, out)
		}

		var signed struct{ Data struct{ URL string } }
		if err := json.Unmarshal([]byte(request(http.MethodPost, stream+"/url", "")), &signed); err != nil {
			t.Fatal(err)
		}
		out = viewer.Run("ffmpeg", "-nostdin", "-loglevel", "error", "-i", signed.Data.URL, "-frames:v", "1", "-f", "framecrc", "-")
		if !strings.Contains(out, "160x90") {
			t.Errorf("%s by a signed URL: %s", stream, out)
		}
	}

	request(http.MethodPost, "/room", `{"roomId":"weekly","videoCodec":"h264"}`)
	request(http.MethodPatch, "/room/weekly/meeting", `{"locked":true}`)
	request(http.MethodPost, "/room/weekly/component", `{"type":"file","options":{"filePath":"white.mp4","loop":true}}`)
	request(http.MethodPost, "/room/weekly/component", `{"type":"hls","options":{"persistent":true}}`)
	playsOnlyIfSigned("/hls/weekly")

	request(http.MethodDelete, "/room/weekly", "")
	playsOnlyIfSigned("/recording/weekly")
}
