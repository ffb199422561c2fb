//go:build e2e

package components

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/testkit"
)

func TestWritersStopInOrderAsTheDiskFills(t *testing.T) {
	t.Parallel()
	testkit.NeedRoot(t)
	n := start(t)
	n.Stop(t)
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", n.resources).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", n.resources).Run() })
	n.env = map[string]string{"FJ_MIN_FREE_DISK": "8", "FJ_FFMPEG": "off"}
	n.restart()
	leave := func(kib uint64) {
		t.Helper()
		free, _ := machine.System{}.DiskSpace(n.resources)
		if err := os.WriteFile(filepath.Join(n.resources, "filler"+strings.Repeat("+", int(kib>>9))), make([]byte, free-kib<<10), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	running := map[string]component{
		"live":       n.add(n.room("live"), "hls", map[string]any{}),
		"persistent": n.add(n.room("persistent"), "hls", map[string]any{"persistent": true}),
		"recording":  n.add(n.room("recording"), "recording", map[string]any{"format": "mp4"}),
	}
	ended := func(room string) bool { _, there := n.component(room, running[room].ID); return !there }

	leave(6 << 10)
	n.do(http.MethodPost, "/room/live/component", `{"type":"recording","options":{"format":"mp4"}}`, http.StatusServiceUnavailable)
	leave(3 << 10)
	testkit.Within(t, limit, "the stored ones have ended", func() bool { return ended("persistent") && ended("recording") })
	testkit.Within(t, limit, "both report the cause", func() bool {
		return strings.Count(n.do(http.MethodGet, "/events", "", http.StatusOK), "no space left on the disk") == 2
	})
	if ended("live") {
		t.Error("the live stream has ended with the recordings")
	}
	leave(768)
	testkit.Within(t, limit, "the live stream has ended", func() bool { return ended("live") })
	n.do(http.MethodPost, "/room/live/component", `{"type":"hls","options":{}}`, http.StatusServiceUnavailable)
	n.do(http.MethodPost, "/room", `{"persistent":true}`, http.StatusCreated)
}
