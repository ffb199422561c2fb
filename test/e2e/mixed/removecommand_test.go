//go:build e2e

package mixed

import (
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The manual's command removes a server that is recording.
func TestRemoveCommand(t *testing.T) {
	t.Parallel()
	command := testkit.Doc(t, "docs/operate/restarts.md", "Remove a server", 1)[0]
	c := nodesWithDisks(t, 3, map[string]string{"FJ_COMPONENTS_USED": "recording", "FJ_FFMPEG": "off"}, func(_ int, n *spanlab.Node) {
		putFile(t, n, "recordings/of"+n.Name[:2]+"/index.m3u8", "#EXTM3U")
	})
	c.WaitTrunks(spanlab.Limit)
	leaving, staying := c.Nodes[0], c.Nodes[1]
	for _, n := range c.Nodes[1:] { // so that the first node gets the room
		leaving.Request(http.MethodPost, "/cluster/nodes/"+n.Name+"/cordon", "", nil)
	}
	room := leaving.MustPostRoom(t, `{"persistent":true}`).ID
	for _, n := range c.Nodes[1:] {
		leaving.Request(http.MethodDelete, "/cluster/nodes/"+n.Name+"/cordon", "", nil)
	}
	c.JoinResuming(staying, room, spanlab.Audio("a"))
	leaving.Request(http.MethodPost, "/room/"+room+"/component", `{"type":"recording","options":{"format":"mp4"}}`, nil)
	var list struct {
		Recordings []struct {
			Files []struct{ Name, Path string }
			Parts []struct{ Node, State string }
		}
	}
	testkit.Within(t, spanlab.Limit, "the recording has media", func() bool {
		staying.Request(http.MethodGet, "/local-recording", "", &list)
		return len(list.Recordings) == 1 && len(list.Recordings[0].Files) > 1
	})
	run := func(command string) string {
		return leaving.Host.Run("sh", "-c", `export FJ_PORT=8080 FJ_SERVER_API_TOKEN="$1"; "$0"`+strings.TrimPrefix(command, "fjord")+` 2>&1; echo status $?`, testkit.Binary(t), testkit.Token)
	}

	if out := run("fjord drain --remove"); !containsAll(out, "recording "+room+"/part_", "stored stream ofn1", "nothing has changed", "status 1") {
		t.Errorf("without --copy: %s", out)
	}
	if out := run(command); !containsAll(out, "Copied and verified: recording "+room, "The server has ended.\nstatus 0") || !leaving.Exited() {
		t.Fatalf("%s, exited: %v: %s", command, leaving.Exited(), out)
	}
	testkit.Within(t, spanlab.Limit, "the recording continues", func() bool {
		staying.Request(http.MethodGet, "/local-recording", "", &list)
		return len(list.Recordings) == 1 && len(list.Recordings[0].Parts) == 2
	})
	if first := list.Recordings[0].Parts[0]; first.Node != staying.Name && first.Node != c.Nodes[2].Name || first.State != "finished" {
		t.Errorf("the first part: %+v", first)
	}
	for _, n := range c.Nodes[1:] {
		respondsWith(t, n, http.MethodGet, list.Recordings[0].Files[0].Path, "", http.StatusOK, "")
	}
	respondsWith(t, staying, http.MethodGet, "/local-recording", "", http.StatusOK, `"missingNodes":[]`)
	respondsWith(t, staying, http.MethodGet, "/recording", "", http.StatusOK, `["ofn1","ofn2","ofn3"]`)
}
