//go:build e2e

package components

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

// TestDocsCamera types the documented way from a camera to players, word for word.
func TestDocsCamera(t *testing.T) {
	camera.Start(t, camera.Options{Port: 8554, Sound: "aac"})
	lines := testkit.Doc(t, "docs/reference/components.md", "Stream a camera to browsers", 2)
	terminal := testkit.Terminal{Dir: t.TempDir()}
	terminal.Serve(t, lines[0], "127.0.0.1:5002")
	if answer := terminal.Run(t, lines[1]); strings.Contains(answer, "errors") || strings.Count(answer, `{"data":`) != 3 {
		t.Fatal(answer)
	}
	testkit.Within(t, limit, "the stream plays", func() bool {
		answer, err := http.Get("http://localhost:5002/hls/yard/index.m3u8")
		if err != nil {
			return false
		}
		_ = answer.Body.Close()
		return answer.StatusCode == http.StatusOK
	})
}

// TestDocsFiles: the documented commands make a file and play it without transcoding.
func TestDocsFiles(t *testing.T) {
	n := start(t)
	n.source("talk.mp4", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25:duration=2", "-f", "lavfi", "-i", "sine=duration=2", "-c:v", "libx264", "-pix_fmt", "yuv420p", "-c:a", "aac")
	terminal := testkit.Terminal{Dir: filepath.Join(n.resources, "file_component_sources")}
	commands := testkit.Doc(t, "docs/reference/components.md", "Files (`file`)", 2)
	terminal.Run(t, commands[1])
	if err := os.Remove(filepath.Join(terminal.Dir, "talk.mp4")); err != nil {
		t.Error(err)
	}
	room := n.room("talk")
	v := n.viewer(room)
	testkit.Within(t, limit, "the viewer is there", func() bool { return v.ID() != "" })
	request := strings.NewReplacer("http://localhost:5002", n.API, "\\\n", "").Replace(commands[0])
	if answer := terminal.Run(t, request); !strings.Contains(answer, `{"data":`) || strings.Contains(answer, "transcoding") {
		t.Fatal(answer)
	}
	testkit.Within(t, limit, "both play, again and again", func() bool { return v.seen("video") > 150 && v.seen("audio") > 250 })
}
