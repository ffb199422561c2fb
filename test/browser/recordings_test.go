//go:build e2e

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestDashboardRecordings: the dashboard lists and downloads a local recording, and deletes it
// only after a confirmation, or two if its upload is pending. A public stream's link is unsigned.
//
//fjord:soak a further test of the dashboard
func TestDashboardRecordings(t *testing.T) {
	overlap(t, light)
	resources := t.TempDir()
	node := startNode(t, map[string]string{"FJ_RESOURCES_BASE_PATH": resources})
	if err := os.CopyFS(filepath.Join(resources, "recordings", "stage"), os.DirFS(filepath.Join(testkit.Root(t), "testdata", "formats", "recording-1"))); err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(resources, "raw_recordings", "meeting", "part_2026-06-15 12:02:03.000000Z")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	content := strings.Repeat("video", 5000)
	for name, text := range map[string]string{"anna.mp4": content, "upload.json": "{}"} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	d := openDashboard(t, node.API+"/dashboard")
	d.fill(testkit.Token)
	d.part("recordings")
	d.says("#local-recordings", "meeting", "Jun 2026", "uploading", "anna.mp4", "25 kB")
	d.shoot("recordings", 390, 844, "light")

	var got struct{ Name, Text string }
	if d.do("download", map[string]any{"name": "Download"}, &got); got.Name != "anna.mp4" || got.Text != content {
		t.Errorf("downloaded %q with %d bytes", got.Name, len(got.Text))
	}
	d.click("Play the stream")
	d.says("#player-link", "/recording/stage/signed/")
	d.click("Close")

	confirm := func(answers string) {
		t.Helper()
		d.do("evaluate", map[string]any{"code": `globalThis.answers = ` + answers + `; globalThis.confirm = () => answers.shift(); 0`}, nil)
		d.click("Delete the recording")
		testkit.Within(t, dashLimit, "all confirmations are asked for", func() bool {
			var left int
			d.do("evaluate", map[string]any{"code": "answers.length"}, &left)
			return left == 0
		})
	}
	exists := func() bool { _, err := os.Stat(folder); return err == nil }
	confirm("[false]")
	if confirm("[true, false]"); !exists() {
		t.Fatal("deleted without the second confirmation")
	}
	confirm("[true, true]")
	testkit.Within(t, dashLimit, "the recording is deleted", func() bool { return !exists() })
}
