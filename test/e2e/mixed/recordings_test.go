package mixed

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// TestRecordingsOfOtherNodes: with spanning rooms, one node deletes the parts of a stream on all
// nodes, and lists, relays and deletes the local recordings of another.
func TestRecordingsOfOtherNodes(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		const part, video = "part_2026-12-26 01:02:03.000000Z", "/local-recording/r/part_2026-12-26%2001:02:03.000000Z/a.mp4"
		w, names := newWorld(t), []string{"f1@localhost", "f2@localhost"}
		folders := []string{t.TempDir(), t.TempDir()}
		write := func(node int, name, content string) string {
			name = filepath.Join(folders[node], name)
			if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
			return name
		}
		var nodes []*testkit.Fjord
		for i, name := range names {
			nodes = append(nodes, w.fjord(name, "FJ_DIST_NODES", strings.Join(names, " "), "FJ_ROOM_ROUTING", "spanning",
				"FJ_SECRET_KEY_BASE", strings.Repeat("key", 22), "FJ_RESOURCES_BASE_PATH", folders[i]))
		}
		members(t, 20*time.Second, 2, nodes...)
		do := func(method, path string, status int, text string) string {
			t.Helper()
			got, body, err := nodes[0].Do(method, path, "")
			if err != nil || got != status || !strings.Contains(body, text) {
				t.Fatalf("%s %s: %d %.300s %v, want %d %.300s", method, path, got, body, err, status, text)
			}
			return body
		}
		content := strings.Repeat("0123456789abcde", 50_000) // several chunks
		files := []string{
			write(0, "recordings/r/index.m3u8", "#EXTM3U"), write(1, "recordings/r/index.m3u8", "#EXTM3U"),
			write(1, "recordings/r/upload.json", "{}"), write(1, "raw_recordings/r/"+part+"/a.mp4", content),
		}
		testkit.Within(t, 20*time.Second, "the other node's recording is listed", func() bool {
			return strings.Contains(do(http.MethodGet, "/local-recording", http.StatusOK, ""), `"node":"f2@localhost","roomId":"r"`)
		})
		var signed struct{ Data struct{ Path string } }
		if err := json.Unmarshal([]byte(do(http.MethodPost, video+"/url", http.StatusCreated, "")), &signed); err != nil {
			t.Fatal(err)
		}
		if got := do(http.MethodGet, signed.Data.Path, http.StatusOK, ""); got != content {
			t.Errorf("the relayed file differs: %d bytes of %d", len(got), len(content))
		}
		do(http.MethodDelete, strings.TrimSuffix(video, "/a.mp4"), http.StatusNoContent, "")

		do(http.MethodDelete, "/recording/r", http.StatusConflict, "not been uploaded yet (on node f2@localhost)")
		do(http.MethodGet, "/recording/r/index.m3u8", http.StatusOK, "#EXTM3U")
		do(http.MethodDelete, "/recording/r?force=true", http.StatusNoContent, "")
		for _, name := range files {
			if _, err := os.Stat(name); err == nil {
				t.Errorf("%s is still there", name)
			}
		}
	})
}

// A job on each node copies that node's folder, and then deletes the streams that the node lists.
func TestStreamsOfOneNode(t *testing.T) {
	for _, routing := range []string{"off", "transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			c := pairWith(t, routing, nil)
			first, second := c.Nodes[0], c.Nodes[1]
			putFile(t, first, "recordings/a/index.m3u8", "#EXTM3U")
			putFile(t, first, "recordings/both/index.m3u8", "#EXTM3U")
			putFile(t, second, "recordings/b/index.m3u8", "#EXTM3U")
			putFile(t, second, "recordings/b/upload.json", "{}")
			putFile(t, second, "recordings/both/index.m3u8", "#EXTM3U")
			lists := func(query, want string) {
				t.Helper()
				respondsWith(t, first, http.MethodGet, "/recording"+query, "", http.StatusOK, `{"data":`+want+`}`)
			}
			deletes := func(path string, status int) {
				t.Helper()
				respondsWith(t, first, http.MethodDelete, "/recording/"+path, "", status, "")
			}
			if routing == "off" {
				lists("", `["a","both"]`)
			} else {
				lists("", `["a","b","both"]`)
			}
			lists("?node=self", `["a","both"]`)
			lists("?node="+first.Name, `["a","both"]`)
			deletes("both?node=", http.StatusBadRequest)
			deletes("both?node=n3@10.77.0.3", http.StatusServiceUnavailable)
			deletes("b?node=self", http.StatusNotFound)
			deletes("a?node="+second.Name, http.StatusNotFound)
			deletes("a?node="+first.Name, http.StatusNoContent)
			deletes("both?node=self", http.StatusNoContent)
			deletes("both?node=self", http.StatusNotFound)
			lists("?node=self", `[]`)
			lists("?node="+second.Name, `["b","both"]`)
			deletes("b?node="+second.Name, http.StatusConflict)
			deletes("b?force=true&node="+second.Name, http.StatusNoContent)
			deletes("both?node="+second.Name, http.StatusNoContent)
			lists("?node="+second.Name, `[]`)

			second.Kill(t)
			respondsWith(t, first, http.MethodGet, "/recording?node="+second.Name, "", http.StatusServiceUnavailable, second.Name)
			lists("?node=self", `[]`)
			if routing != "off" {
				respondsWith(t, first, http.MethodGet, "/recording", "", http.StatusServiceUnavailable, second.Name)
			}
		})
	}
}
