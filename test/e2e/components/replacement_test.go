//go:build e2e

package components

import (
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// replace starts a stopped node with an empty disk.
func (n *node) replace() {
	n.t.Helper()
	n.resources = n.t.TempDir()
	n.restart()
}

// TestMeetingFileOutlivesAllDisks: each node in turn is replaced, while the publisher's link stalls.
// It does not run in parallel, because a publisher without enough CPU drops beeps by itself.
func TestMeetingFileOutlivesAllDisks(t *testing.T) {
	hooks, bucket := newReceiver(t), testkit.StartBucket(t)
	pair := startLiveKit(t, "spanning", "FJ_LIVEKIT_WEBHOOK_URL", hooks.URL+"/all")
	started := pair[0].startBucketEgress(bucket, smallVideo)
	owner, other := recorderFirst(t, pair, "talk")
	publisher := startBeeper(t, owner, "talk")
	owner.awaitEgress(started.ID, hasStatus("ACTIVE"))
	first := publisher.awaitSilence()
	for parts := 1; parts <= 2; parts++ {
		publisher.stallBeforeBeep(1500 * time.Millisecond)
		publisher.enterAt(other)
		publisher.awaitSilence() // unlike a browser, Pion drops some packets in a move
		owner.terminate(t)
		if len(owner.Matches("Another node has a part")) != parts || len(owner.Matches("Stopping with")) > 0 {
			t.Fatalf("the log is:\n%s", owner.Log())
		}
		owner.replace()
		testkit.WaitMesh(t, limit, owner.Fjord, other.Fjord)
		owner, other = other, owner
	}
	publisher.stallBeforeBeep(1500 * time.Millisecond)
	last := publisher.awaitSilence()
	other.egress("StopEgress", `{"egressId":"`+started.ID+`"}`)
	hooks.expect(t, "/all first", completeWebhooks()...)

	m := avsync.Decode(t, filepath.Join(bucket.Folder, "talk.mp4"))
	beeps, skews := m.BeepNumbers(), m.Skews(100)
	t.Logf("beeps %v at %.2f, flashes at %.2f, skews %v", beeps, m.Beeps(), m.Flashes(100), skews)
	if len(beeps) == 0 || beeps[0] > first || beeps[len(beeps)-1] < last || !isSequence(beeps) || len(m.Errors) > 0 || len(objects(bucket)) != 1 {
		t.Fatalf("the bucket's %q should have each beep from %d to %d once: %q", objects(bucket), first, last, m.Errors)
	}

	// The publisher may have connected within the first beep, whose rest can be too short to have a number or a flash.
	later, flashes := m.Beeps()[1:], m.Flashes(100)
	lacksFlash := func(beep float64) bool {
		return !slices.ContainsFunc(flashes, func(flash float64) bool { return math.Abs(beep-flash) <= 0.08 })
	}
	if len(later) > len(beeps) || len(later) < len(beeps)-1 || slices.ContainsFunc(later, lacksFlash) {
		t.Error("a beep is not within 80 ms of its flash")
	}

	testkit.Within(t, limit, "no disk has a part", func() bool {
		return len(must(filepath.Glob(owner.resources+"/*_recordings/*")))+len(must(filepath.Glob(other.resources+"/*_recordings/*"))) == 0
	})
}

func isSequence(numbers []int) bool {
	for i, n := range numbers {
		if n != numbers[0]+i {
			return false
		}
	}
	return true
}

// beginnings counts the publishers of numberedBeeps that have followed each other.
func beginnings(t *testing.T, bucket *testkit.Bucket, key string) (count int) {
	t.Helper()
	beeps := avsync.Decode(t, filepath.Join(bucket.Folder, key)).BeepNumbers()
	t.Logf("%s has the beeps %v", key, beeps)
	for i := range beeps {
		if i == 0 || beeps[i] < beeps[i-1] {
			count++
		}
	}
	return count
}

// recordBeeps returns when the node's newest part has some beeps of a new publisher.
func (n *node) recordBeeps(parts int, partBegan time.Time) (stop func()) {
	n.t.Helper()
	stop = n.publishWHIP("talk", n.person("talk").token, "black", numberedBeeps)
	n.WaitLog(n.t, limit, `Peer ".*" connected`)
	n.awaitComposed("talk", parts, time.Since(partBegan).Seconds()+2.5) // the part may begin with silence
	return stop
}

// The owner stops last, so no node takes its part, and only the other node returns with its disk.
func TestLateSuccessorKeepsThePreliminaryFile(t *testing.T) {
	t.Parallel()
	bucket := testkit.StartBucket(t)
	pair := startLiveKit(t, "spanning", "FJ_DRAIN_TIMEOUT", "1", "FJ_S3_ENDPOINT", bucket.URL, "FJ_S3_BUCKET", testkit.BucketName, "FJ_S3_REGION", "us-east-1",
		"FJ_S3_ACCESS_KEY_ID", testkit.BucketKey, "FJ_S3_SECRET_ACCESS_KEY", testkit.BucketSecret, "FJ_RESTART_IN_PLACE", "false")
	began := time.Now()
	pair[0].twirp("RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	started := pair[0].egress("StartRoomCompositeEgress", `{"roomName":"talk","audioOnly":true,"file":{"filepath":"talk","s3":{"bucket":"`+testkit.BucketName+`","tagging":"a=b"}}}`)
	owner, other := recorderFirst(t, pair, "talk")
	stop := owner.recordBeeps(1, began)
	other.terminate(t)
	owner.terminate(t)
	stop()
	preliminary := must(os.ReadFile(filepath.Join(bucket.Folder, "talk.ogg")))
	began = time.Now()
	other.restart()
	owner.replace()
	testkit.WaitMesh(t, limit, owner.Fjord, other.Fjord)
	successor, _ := recorderFirst(t, pair, "talk")
	successor.recordBeeps(1, began)
	successor.egress("StopEgress", `{"egressId":"`+started.ID+`"}`)
	info, keys := successor.awaitEgress(started.ID, hasStatus("COMPLETE")), objects(bucket)
	if len(keys) != 2 || !slices.Equal(must(os.ReadFile(filepath.Join(bucket.Folder, "talk.ogg"))), preliminary) {
		t.Fatalf("the file without the first part has replaced the only copy of that part: %q", keys)
	}
	if beginnings(t, bucket, keys[0]) != 1 || beginnings(t, bucket, keys[1]) != 1 || !strings.HasSuffix(info.FileResults[0].Location, "/"+keys[1]) || !strings.Contains(info.Details, "lacks") {
		t.Errorf("%+v, and the bucket has %q", info, keys)
	}
}
