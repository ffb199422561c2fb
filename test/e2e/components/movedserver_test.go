//go:build e2e

package components

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// operatorShell is in an empty folder, and has the settings of the running node.
func (n *node) operatorShell() apiShell {
	port := n.API[strings.LastIndex(n.API, ":")+1:]
	env := []string{"FJ_SERVER_API_TOKEN=" + testkit.Token, "FJ_PORT=" + port}
	return apiShell{t: n.t, terminal: testkit.Terminal{Dir: n.t.TempDir(), Env: env}}
}

// The operator copies the recordings with a tool that keeps no hard links.
func TestDeletionAfterAMoveToAnotherMachine(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("standup")
	recorder := n.add(room, "recording", map[string]any{"meetingFile": true, "audioOnly": true, "participantFiles": false, "filePath": "calls/talk.ogg"})
	stop := n.publishWHIP(room, n.person(room).token, "white", "-g 25")
	n.awaitComposed(room, 1, 1)
	n.do(http.MethodDelete, "/room/standup/component/"+recorder.ID, "", http.StatusNoContent)
	stop()
	shell := n.operatorShell()
	shell.await("fjord api GET /local-recording", `"state":"finished"`)

	shell.run("mkdir state", "fjord backup state/backup.db")
	n.Stop(t)
	shell.run(fmt.Sprintf("cp -r '%[1]s'/*recording* '%[1]s/meeting_files' .", n.resources))
	n.resources = shell.terminal.Dir
	n.restart()

	const media = `find . -name '*.ogg' -o -name '*.mp4'`
	if before := shell.run(media); !strings.Contains(before, "meeting_files/calls/talk.ogg") {
		t.Fatalf("the new machine has only %s", before)
	}
	listed := localRecordings(t, n.do(http.MethodGet, "/local-recording", "", http.StatusOK))
	n.do(http.MethodDelete, listed[0].Path, "", http.StatusNoContent)
	if after := shell.run(media); after != "" {
		t.Errorf("the disk still has %s", after)
	}
}

// The host gets no false notice meanwhile, and the guide's commands download the meeting afterwards.
func TestHostRecordsThroughARestart(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "jq")
	n := start(t)
	room := n.room("standup")
	key := n.streamKey(room, n.person(room).id)
	var invited struct{ Data struct{ URL string } }
	_ = json.Unmarshal([]byte(n.do(http.MethodPost, "/room/standup/invitation", `{"host":true}`, http.StatusCreated)), &invited)
	_, invitation, _ := strings.Cut(invited.Data.URL, "#")
	host := fmt.Sprintf(`{"invitation":%q}`, invitation)

	n.do(http.MethodPost, "/call/recording/start", host, http.StatusNoContent)
	stop := n.publishWHIP(room, key, "white", "-g 25")
	n.awaitComposed(room, 1, 0.5)
	n.Signal(t, syscall.SIGTERM)
	for deadline := time.Now().Add(limit); !n.Exited() && time.Now().Before(deadline); time.Sleep(2 * time.Millisecond) {
		status, list, _ := n.Do(http.MethodPost, "/call/recordings", host)
		if status == http.StatusOK && !strings.Contains(list, `"state":"recording"`) {
			t.Errorf("while the server stops, the host gets %s", list)
			break
		}
	}
	n.WaitExit(t, limit)
	stop()

	n.restart()
	stop = n.publishWHIP(room, key, "white", "-g 25")
	n.awaitComposed(room, 2, 0.5)
	n.do(http.MethodPost, "/call/recording/stop", host, http.StatusNoContent)
	stop()

	shell := n.operatorShell()
	download := testkit.Doc(t, "docs/guides/recording.md", "Download the files", 5)
	shell.await(download[0], `"state": "finished"`)
	shell.run(download[1:]...)
	meeting := filepath.Join(shell.terminal.Dir, "meeting.mp4")
	frames := tool(t, "ffmpeg", "-i", meeting, "-map", "0:v", "-frames:v", "5", "-f", "framecrc", "-")
	if strings.Count(frames, "\n0,") != 5 {
		t.Errorf("the downloaded file has these frames: %s", frames)
	}
	left, _ := os.ReadDir(filepath.Join(n.resources, "kept_recordings"))
	if len(left) > 0 {
		t.Errorf("after the guide's deletion, the disk has %v", left)
	}
}
