//go:build e2e

package components

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

func credentials(b *testkit.Bucket, secret string) map[string]any {
	return map[string]any{
		"accessKeyId": testkit.BucketKey, "secretAccessKey": secret, "region": "us-east-1", "bucket": testkit.BucketName, "endpoint": b.URL,
	}
}

// files are the sums of all files below a folder, by name.
func files(t *testing.T, folder string) map[string][32]byte {
	t.Helper()
	sums := map[string][32]byte{}
	err := filepath.WalkDir(folder, func(name string, d fs.DirEntry, err error) error {
		var text []byte
		if err == nil && d.IsDir() {
			return nil
		} else if err == nil {
			text, err = os.ReadFile(name)
		}
		if os.IsNotExist(err) { // the node has just deleted or renamed it
			return nil
		}
		relative, _ := filepath.Rel(folder, name)
		sums[relative] = sha256.Sum256(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}

// TestUploads: a stream is in the bucket when its room is over, also if the node is
// killed. Settings that the store rejects are refused at once.
func TestUploads(t *testing.T) {
	t.Parallel()
	cam, bucket, n := camera.Start(t, camera.Options{Sound: "libopus"}), testkit.StartBucket(t), start(t)
	stream := func(id, secret string, persistent bool) {
		t.Helper()
		room := n.room(id)
		n.add(room, "rtsp", map[string]any{"sourceUri": cam.URL()})
		n.playable(room, n.add(room, "hls", map[string]any{"persistent": persistent, "s3": credentials(bucket, secret)}))
	}
	stream("kept", testkit.BucketSecret, true)
	n.do(http.MethodDelete, "/room/kept", "", http.StatusNoContent)
	kept := filepath.Join(n.resources, "recordings", "kept")
	testkit.Within(t, limit, "the upload is confirmed", func() bool {
		left, _ := filepath.Glob(filepath.Join(kept, "upload.json*")) // the journal is deleted before its companions
		return len(left) == 0
	})
	here, there := files(t, kept), files(t, filepath.Join(bucket.Folder, "kept"))
	if len(here) < 4 || len(here) != len(there) {
		t.Fatalf("%d files here, %d in the bucket", len(here), len(there))
	}
	for name, sum := range here {
		if there[name] != sum {
			t.Errorf("%s is another file in the bucket", name)
		}
	}

	n.counts(`fjord_components{type="rtsp"} 0`, "fjord_uploads_waiting 0", "fjord_uploads_failed_total 0")

	n.room("wrong")
	for field, value := range map[string]string{"secretAccessKey": "not the secret", "accessKeyId": "other", "bucket": "missing", "endpoint": bucket.URL + "/media"} {
		s3 := credentials(bucket, testkit.BucketSecret)
		s3[field] = value
		for kind, option := range map[string]string{"hls": "s3", "recording": "credentials"} {
			body, _ := json.Marshal(map[string]any{"type": kind, "options": map[string]any{option: s3}})
			if text := n.do(http.MethodPost, "/room/wrong/component", string(body), http.StatusBadRequest); !strings.Contains(text, "Invalid S3 settings: "+option+"."+field) {
				t.Errorf("%s of %s: %s", field, kind, text)
			}
		}
	}
	stream("killed", testkit.BucketSecret, false)
	testkit.Within(t, limit, "the stream is on disk", func() bool { // it can be played a moment before
		return strings.Contains(strings.Join(names(files(t, filepath.Join(n.resources, "temporary_hls", "killed"))), " "), "index.m3u8")
	})
	n.Kill(t)
	if bytes.Contains(all(t, n.resources), []byte(testkit.BucketSecret)) {
		t.Error("the secret is on disk")
	}
	n.restart()
	testkit.Within(t, limit, "the stream of the killed node is in the bucket", func() bool {
		_, err := os.Stat(filepath.Join(bucket.Folder, "killed", "index.m3u8"))
		return err == nil
	})
	tool(t, "ffprobe", filepath.Join(bucket.Folder, "killed", mediaPlaylist))
}

// counts waits for lines of the metrics.
func (n *node) counts(lines ...string) {
	n.t.Helper()
	for _, line := range lines {
		testkit.Within(n.t, limit, line, func() bool {
			answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", n.metrics))
			if err != nil {
				return false
			}
			defer answer.Body.Close()
			text, err := io.ReadAll(answer.Body)
			return err == nil && strings.Contains(string(text), "\n"+line+"\n")
		})
	}
}

func names(files map[string][32]byte) (list []string) {
	for name := range files {
		list = append(list, name)
	}
	return list
}

func all(t *testing.T, folder string) (text []byte) {
	t.Helper()
	_ = filepath.WalkDir(folder, func(name string, d fs.DirEntry, _ error) error {
		if !d.IsDir() {
			b, _ := os.ReadFile(name)
			text = append(text, b...)
		}
		return nil
	})
	return text
}

// TestRecordings: what each peer sends is in the bucket as Erlang reads it, or in films that
// play at once; a new recording replaces one that waits for publishers.
func TestRecordings(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "erl")
	cam, bucket, n := camera.Start(t, camera.Options{Sound: "libopus"}), testkit.StartBucket(t), start(t)
	record := func(id string, options map[string]any) string {
		t.Helper()
		room := n.room(id)
		source := n.add(room, "rtsp", map[string]any{"sourceUri": cam.URL()})
		v := n.viewer(room)
		testkit.Within(t, limit, "the camera plays", func() bool { return v.seen("video") > 5 })
		c := n.add(room, "recording", options)
		seen := v.seen("video")
		testkit.Within(t, limit, "five seconds are recorded", func() bool { return v.seen("video") > seen+75 })
		n.do(http.MethodDelete, "/room/"+room+"/component/"+source.ID, "", http.StatusNoContent)
		testkit.Within(t, limit, "the recording waits", func() bool { c, _ := n.component(room, c.ID); return c.Properties["waiting"] == true })
		next := n.add(room, "recording", options)
		if _, there := n.component(room, c.ID); there {
			t.Error("a new recording has not ended the wait")
		}
		n.do(http.MethodDelete, "/room/"+room+"/component/"+next.ID, "", http.StatusNoContent)
		testkit.Within(t, limit, "both have finished their files", func() bool {
			journals, _ := filepath.Glob(filepath.Join(n.resources, "kept_recordings", id, "*", "upload.json"))
			return len(journals) == 0
		})
		return source.ID
	}
	origin := record("raw", map[string]any{"credentials": credentials(bucket, testkit.BucketSecret), "pathPrefix": "archive"})
	folder := ""
	testkit.Within(t, limit, "it is in the bucket, and here no more", func() bool {
		found, _ := filepath.Glob(filepath.Join(bucket.Folder, "archive", "raw", "part_*", "report.json"))
		_, err := os.Stat(filepath.Join(n.resources, "raw_recordings", "raw"))
		if len(found) == 1 {
			folder = filepath.Dir(found[0])
		}
		return len(found) == 1 && os.IsNotExist(err)
	})
	text, err := os.ReadFile(filepath.Join(folder, "report.json"))
	if err != nil {
		t.Fatal(err)
	}
	var report struct {
		RecordingID string `json:"recording_id"`
		Tracks      map[string]struct {
			Type, Encoding, Origin string
			Offset                 int64
			Start                  uint32 `json:"start_timestamp"`
			End                    uint32 `json:"end_timestamp"`
		}
	}
	if err := json.Unmarshal(text, &report); err != nil || report.RecordingID != "raw" || len(report.Tracks) != 2 {
		t.Fatalf("%v: %s", err, text)
	}
	least := int64(1)
	for name, track := range report.Tracks {
		least = min(least, track.Offset)
		seconds := float64(track.End-track.Start) / map[string]float64{"video": 90000, "audio": 48000}[track.Type]
		if track.Origin != origin || seconds < 3 || seconds > 60 || track.Encoding != map[string]string{"video": "H264", "audio": "OPUS"}[track.Type] {
			t.Errorf("%s: %+v, %v s", name, track, seconds)
		}
		count := erlang(t, filepath.Join(folder, name))
		if count < 50 {
			t.Errorf("%s: Erlang reads %d packets", name, count)
		}
	}
	if least != 0 {
		t.Errorf("the first track has the offset %d", least)
	}

	record("films", map[string]any{"format": "mp4"})
	found, _ := filepath.Glob(filepath.Join(n.resources, "raw_recordings", "films", "part_*", "*.mp4"))
	if len(found) != 1 {
		t.Fatalf("films: %v", found)
	}
	if got := tool(t, "ffprobe", "-show_entries", "stream=codec_name", "-of", "csv=p=0", found[0]); got != "h264\nopus\n" {
		t.Errorf("%s has %q", found[0], got)
	}
	tool(t, "ffmpeg", "-i", found[0], "-f", "null", "-")
	n.do(http.MethodPost, "/room/films/component", `{"type":"recording"}`, http.StatusBadRequest)
}

// TestFullDisk: nothing begins on a disk that is nearly full. A recording ends before it
// fills the disk, with a playable file, and the room continues.
func TestFullDisk(t *testing.T) {
	testkit.NeedRoot(t)
	cam, n := camera.Start(t, camera.Options{}), start(t)
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", n.resources).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", n.resources).Run() })
	films := map[string]any{"format": "mp4"}
	n.room("full")
	if text := n.do(http.MethodPost, "/room/full/component", `{"type":"recording","options":{"format":"mp4"}}`, http.StatusServiceUnavailable); text != `{"errors":"Not enough disk space for recordings"}` {
		t.Error(text)
	}
	n.do(http.MethodPost, "/room/full/component", `{"type":"hls","options":{"persistent":true}}`, http.StatusServiceUnavailable)
	n.do(http.MethodDelete, "/room/full", "", http.StatusNoContent)
	n.Stop(t)
	n.env = map[string]string{"FJ_MIN_FREE_DISK": "0"}
	n.restart()
	room := n.room("full")
	n.add(room, "rtsp", map[string]any{"sourceUri": cam.URL()})
	v := n.viewer(room)
	c := n.add(room, "recording", films)
	testkit.Within(t, limit, "the recording has ended", func() bool { _, there := n.component(room, c.ID); return !there })
	n.WaitLog(t, limit, `crashed: .*no space left`) // the room removes the component first
	if n := len(n.Matches(`crashed: .*no space left`)); n != 1 {
		t.Errorf("told %d times of the full disk", n)
	}
	n.do(http.MethodPost, "/room", `{"persistent":true}`, http.StatusCreated)
	seen := v.seen("video")
	testkit.Within(t, limit, "the room goes on", func() bool { return v.seen("video") > seen+15 })
	found, _ := filepath.Glob(filepath.Join(n.resources, "raw_recordings", "full", "*", "*.mp4"))
	if len(found) != 1 || !strings.Contains(tool(t, "ffprobe", "-show_entries", "stream=codec_name", found[0]), "h264") {
		t.Errorf("films: %v", found)
	}
}
