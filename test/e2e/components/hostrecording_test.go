//go:build e2e

package components

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// A host records through a restart into the server's bucket, and downloads the meeting after another.
func TestHostDownloadsFromTheBucket(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	bucket := testkit.StartBucket(t)
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{
		"FJ_S3_ENDPOINT": bucket.URL, "FJ_S3_BUCKET": testkit.BucketName, "FJ_S3_REGION": "us-east-1", "FJ_S3_PATH_PREFIX": "calls",
		"FJ_S3_ACCESS_KEY_ID": testkit.BucketKey, "FJ_S3_SECRET_ACCESS_KEY": testkit.BucketSecret,
	}}
	n.restart()
	room := n.room("standup")
	key := n.streamKey(room, n.person(room).id)
	var invited struct{ Data struct{ URL string } }
	_ = json.Unmarshal([]byte(n.do(http.MethodPost, "/room/standup/invitation", `{"host":true}`, http.StatusCreated)), &invited)
	_, invitation, _ := strings.Cut(invited.Data.URL, "#")
	host := func(path string, status int, result any) {
		t.Helper()
		_ = json.Unmarshal([]byte(n.do(http.MethodPost, "/call/"+path, fmt.Sprintf(`{"invitation":%q}`, invitation), status)), result)
	}

	host("recording/start", http.StatusNoContent, nil)
	stop := n.publishWHIP(room, key, "white", "-g 25")
	var known []string
	awaitPart := func() { // it has two videos: the encoder's and the composed one
		for range 2 {
			known = append(known, n.awaitNewVideo(known))
		}
	}
	awaitPart()
	n.Stop(t)
	stop()
	n.restart()
	stop = n.publishWHIP(room, key, "white", "-g 25")
	awaitPart()
	host("end", http.StatusNoContent, nil)
	stop()
	var list struct {
		Data []struct{ ID, State, Problem string }
	}
	testkit.Within(t, limit, "the recording has finished", func() bool {
		host("recordings", http.StatusOK, &list)
		return len(list.Data) == 1 && list.Data[0].State == "finished"
	})
	testkit.Within(t, limit, "the files have left the disk", func() bool {
		return strings.Contains(n.do(http.MethodGet, "/local-recording", "", http.StatusOK), `"total":0`)
	})
	n.Kill(t)
	n.restart()
	var found struct {
		Data struct{ Files []struct{ Name, Path string } }
	}
	host("recordings/"+list.Data[0].ID, http.StatusOK, &found)
	files := found.Data.Files
	if len(files) < 3 || files[0].Name != "meeting.mp4" || list.Data[0].Problem != "" {
		t.Fatalf("%+v has the files %+v", list.Data, files)
	}
	n.decodes(files[0].Path)
	n.decodes(files[1].Path)
	if status, _, _ := n.get(strings.Replace(files[0].Path, files[0].Name, "report.json", 1)); status != http.StatusForbidden {
		t.Errorf("the signature of one file gives %d for another", status)
	}
	n.do(http.MethodDelete, "/room/standup", "", http.StatusNoContent)
	if status, _, _ := n.get(files[0].Path); status != http.StatusNotFound {
		t.Errorf("after the end of the room: %d", status)
	}
}

func TestHostRecordsWithoutFFmpeg(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "", "FJ_FFMPEG", "off")[0]
	room := n.room("standup")
	var invited struct{ Data struct{ URL string } }
	_ = json.Unmarshal([]byte(n.do(http.MethodPost, "/room/standup/invitation", `{"host":true}`, http.StatusCreated)), &invited)
	_, invitation, _ := strings.Cut(invited.Data.URL, "#")
	body := fmt.Sprintf(`{"invitation":%q}`, invitation)
	n.do(http.MethodPost, "/call/recording/start", body, http.StatusNoContent)
	n.publishWHIP(room, n.person(room).token, "white", "-g 25")
	n.awaitComposed(room, 1, 2)
	n.do(http.MethodPost, "/call/recording/stop", body, http.StatusNoContent)
	var list struct{ Data []struct{ ID, State string } }
	testkit.Within(t, limit, "the recording has finished", func() bool {
		_ = json.Unmarshal([]byte(n.do(http.MethodPost, "/call/recordings", body, http.StatusOK)), &list)
		return len(list.Data) == 1 && list.Data[0].State == "finished"
	})
	var found struct {
		Data struct{ Files []struct{ Name, Path string } }
	}
	_ = json.Unmarshal([]byte(n.do(http.MethodPost, "/call/recordings/"+list.Data[0].ID, body, http.StatusOK)), &found)
	files := found.Data.Files
	if len(files) != 3 || files[0].Name != "meeting.ogg" || len(avsync.Decode(t, n.API+files[0].Path).Audio) < avsync.AudioRate {
		t.Fatalf("the files are %+v", files)
	}
	n.decodes(files[1].Path)
}
