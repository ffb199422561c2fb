//go:build e2e

package components

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// startBucketEgress records the room "talk" under the key talk.mp4, or talk.ogg with audioOnly.
func (n *node) startBucketEgress(bucket *testkit.Bucket, options string) egressInfo {
	n.t.Helper()
	n.twirp("RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	return n.egress("StartRoomCompositeEgress", `{"roomName":"talk",`+options+`,"fileOutputs":[{"filepath":"talk",`+s3Of(bucket)+`}]}`)
}

func (n *node) terminate(t *testing.T) {
	t.Helper()
	n.Signal(t, syscall.SIGTERM)
	if code := n.WaitExit(t, limit); code != 0 {
		t.Errorf("the server exits with %d", code)
	}
}

// decodeObject decodes the only object of a bucket.
func decodeObject(t *testing.T, bucket *testkit.Bucket, key string) (beeps []int, frames int) {
	t.Helper()
	if keys := objects(bucket); !slices.Equal(keys, []string{key}) {
		t.Fatalf("the bucket has %q, want only %s", keys, key)
	}
	m := avsync.Decode(t, filepath.Join(bucket.Folder, key))
	if len(m.Errors) > 0 {
		t.Errorf("%s does not decode: %q", key, m.Errors)
	}
	t.Logf("%s has %d frames and the beeps %v", key, len(m.Frames), m.BeepNumbers())
	return m.BeepNumbers(), len(m.Frames)
}

// TestStopUploadsTheMeetingFile: a single server stops during an egress, and returns with its disk.
func TestStopUploadsTheMeetingFile(t *testing.T) {
	t.Parallel()
	hooks, bucket := newReceiver(t), testkit.StartBucket(t)
	n := startLiveKit(t, "", "FJ_LIVEKIT_WEBHOOK_URL", hooks.URL+"/all", "FJ_RESTART_IN_PLACE", "false")[0]
	started := n.startBucketEgress(bucket, smallVideo)
	stop := n.publishWHIP("talk", n.person("talk").token, "black", numberedBeeps)
	n.awaitComposed("talk", 1, 4)
	n.terminate(t)
	stop()
	early, earlyFrames := decodeObject(t, bucket, "talk.mp4")
	if lines := n.Matches("Uploaded"); len(early) < 2 || earlyFrames == 0 || len(lines) != 1 || len(n.Matches("Uploaded a preliminary")) != 1 {
		t.Fatalf("beeps %v, %d frames, and the log has %q", early, earlyFrames, lines)
	}

	n.restart()
	n.publishWHIP("talk", n.person("talk").token, "black", numberedBeeps)
	n.awaitComposed("talk", 2, 4)
	n.egress("StopEgress", `{"egressId":"`+started.ID+`"}`)
	hooks.expect(t, "/all first", completeWebhooks()...)
	whole, frames := decodeObject(t, bucket, "talk.mp4")
	kept := len(early) - 1 // the stop may have cut the last beep
	if len(whole) <= len(early) || !slices.Equal(whole[:kept], early[:kept]) || frames <= earlyFrames {
		t.Errorf("the beeps %v do not continue %v, or %d frames are not more than %d", whole, early, frames, earlyFrames)
	}
	testkit.Within(t, limit, "the disk has no part", func() bool { return len(must(filepath.Glob(n.resources+"/*_recordings/*"))) == 0 })
}

func TestRestartInPlaceUploadsNoMeetingFile(t *testing.T) {
	t.Parallel()
	bucket := testkit.StartBucket(t)
	n := startLiveKit(t, "")[0]
	n.startBucketEgress(bucket, `"audioOnly":true`)
	n.publishWHIP("talk", n.person("talk").token, "black", numberedBeeps)
	n.awaitComposed("talk", 1, 1)
	n.terminate(t)
	if keys, lines := objects(bucket), n.Matches("Uploaded|Stopping with"); len(keys)+len(lines) > 0 {
		t.Errorf("the bucket has %q, and the log %q", keys, lines)
	}
}

func TestStopWithoutTheStoreNamesTheRecording(t *testing.T) {
	t.Parallel()
	bucket := testkit.StartBucket(t)
	n := startLiveKit(t, "", "FJ_RESTART_IN_PLACE", "false")[0]
	n.startBucketEgress(bucket, `"audioOnly":true`)
	n.publishWHIP("talk", n.person("talk").token, "black", numberedBeeps)
	n.awaitComposed("talk", 1, 1)
	bucket.Kill(t)
	n.terminate(t)
	lines := n.Matches(".*Stopping with a meeting file.*")
	if len(lines) != 1 || !strings.Contains(lines[0], "talk.ogg") || !strings.Contains(lines[0], "component_id") || len(n.Matches("Uploaded")) > 0 {
		t.Errorf("the log is:\n%s", n.Log())
	}
}
