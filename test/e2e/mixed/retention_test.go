package mixed

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// recordedFiles lists the files of recordings on a node's disk, or in one folder or file of it.
func recordedFiles(n *spanlab.Node, only ...string) (names []string) {
	root := n.Env["FJ_RESOURCES_BASE_PATH"]
	if only == nil {
		only = []string{"kept_recordings", "raw_recordings", "recordings", "meeting_files", "exported_segments"}
	}
	for _, folder := range only {
		_ = filepath.WalkDir(filepath.Join(root, folder), func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				names = append(names, name)
			}
			return nil
		})
	}
	return names
}

// touch gives files the simulated time, because the kernel gives them the real one.
func touch(t *testing.T, names []string) {
	t.Helper()
	for _, name := range names {
		if err := os.Chtimes(name, time.Time{}, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
}

// recordEachKind records the room "talk" for about ten seconds.
func (l *serviceLab) recordEachKind(n *spanlab.Node) {
	l.expect(n.Fjord, apiRequest{http.MethodPost, "/room", `{"roomId":"talk","videoCodec":"h264"}`}, http.StatusCreated)
	l.expect(n.Fjord, apiRequest{http.MethodPost, "/room/talk/component", `{"type":"recording","options":{"format":"mp4"}}`}, http.StatusCreated)
	l.expect(n.Fjord, apiRequest{http.MethodPost, "/room/talk/component", `{"type":"hls","options":{"persistent":true}}`}, http.StatusCreated)
	l.twirp(n, startEgress, audioFile("talk"), http.StatusOK)
	l.twirp(n, startEgress, `{"roomName":"talk","audioOnly":true,"segmentOutputs":[{"playlistName":"live/talk","filenamePrefix":"live/talk"}]}`, http.StatusOK)

	speaker := l.Join(n, "talk", spanlab.Audio("voice"))
	time.Sleep(10 * time.Second)
	l.twirp(n, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
	speaker.Close()
	l.expectStatuses(n, "COMPLETE", "COMPLETE")
}

func TestFinishedRecordingsHaveDurationAndSize(t *testing.T) {
	withServices(t, 1, standalone, map[string]string{"FJ_COMPONENTS_USED": "hls recording"}, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.recordEachKind(n)

		var body string
		testkit.Within(t, spanlab.Limit, "all are reported", func() bool {
			body = respondsWith(t, n, http.MethodGet, "/events", "", http.StatusOK, "")
			return strings.Count(body, `"recording_finished"`) == 3
		})
		type event struct {
			Type string
			Data struct {
				Location         string
				DurationMs, Size int64
			}
		}
		for _, e := range decodeResponse[struct{ Data struct{ Events []event } }](t, body).Data.Events {
			if e.Type != "recording_finished" {
				continue
			}
			var size int64
			for _, name := range recordedFiles(n, e.Data.Location) {
				if info, err := os.Stat(name); err == nil && filepath.Ext(name) != ".m3u8" {
					size += info.Size()
				}
			}
			if e.Data.Size != size || size == 0 || e.Data.DurationMs < 9000 || e.Data.DurationMs > 11_000 {
				t.Errorf("%+v, want about 10 s and %d bytes", e.Data, size)
			}
			body = ""
		}
		if body != "" {
			t.Errorf("no event is decoded: %s", body)
		}
	})
}

func TestRetentionDeletesWhatHasEnded(t *testing.T) {
	env := map[string]string{"FJ_COMPONENTS_USED": "hls recording", "FJ_RECORDING_RETENTION": "1h"}
	withServices(t, 1, standalone, env, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.recordEachKind(n)
		time.Sleep(time.Minute)

		const uploading, appended, foreign = "raw_recordings/r/part_1999-01-01 00:00:00.000000Z", "recordings/weekly", "meeting_files/live/notes.txt"
		for _, name := range []string{uploading + "/a.mp4", uploading + "/upload.json", appended + "/old.m4s", appended + "/index.m3u8", foreign} {
			putFile(t, n, name, "{}")
		}
		segments := recordedFiles(n, "meeting_files/live") // they are known by their times
		all := recordedFiles(n)
		touch(t, slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(segments, name) }))

		time.Sleep(55 * time.Minute)
		if got := recordedFiles(n); !slices.Equal(got, all) || len(segments) < 3 {
			t.Fatalf("before their time, the files are %q, want %q", got, all)
		}
		touch(t, recordedFiles(n, appended+"/index.m3u8"))

		time.Sleep(20 * time.Minute)
		if got, want := recordedFiles(n), recordedFiles(n, uploading, appended, foreign); !slices.Equal(got, want) || len(want) != 5 {
			t.Errorf("the files are %q, want %q", got, want)
		}
		respondsWith(t, n, http.MethodGet, "/local-recording", "", http.StatusOK, `"total":1`)

		// A start cannot tell a long stop from a clock that is ahead.
		n.Terminate()
		time.Sleep(2 * time.Hour)
		l.launch(n)
		time.Sleep(15 * time.Minute)
		respondsWith(t, n, http.MethodGet, "/recording", "", http.StatusOK, `["weekly"]`)
		time.Sleep(time.Hour)
		respondsWith(t, n, http.MethodGet, "/recording", "", http.StatusOK, `[]`)
	})
}

func TestRecordingsStayByDefault(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		putFile(t, n, "raw_recordings/r/part_1999-01-01 00:00:00.000000Z/a.mp4", "media")
		putFile(t, n, "recordings/r/index.m3u8", "#EXTM3U")
		touch(t, recordedFiles(n))

		time.Sleep(25 * time.Hour)
		if got := recordedFiles(n); len(got) != 2 {
			t.Errorf("the files are %q", got)
		}
	})
}
