//go:build e2e

package components

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// awaitEgresses waits until the node has some egresses, of which the last is active.
func (n *node) awaitEgresses(count int) []egressInfo {
	n.t.Helper()
	var list struct{ Items []egressInfo }
	testkit.Within(n.t, limit, "a further egress is active", func() bool {
		_ = json.Unmarshal([]byte(n.twirp("Egress/ListEgress", `{}`, http.StatusOK)), &list)
		return len(list.Items) == count && hasStatus("ACTIVE")(list.Items[count-1])
	})
	return list.Items
}

// The bucket has last week's lesson. Ann's first visit outlasts a restart with a preliminary file, and then she reloads.
func TestEachVisitKeepsItsRecording(t *testing.T) {
	t.Parallel()
	bucket := testkit.StartBucket(t)
	lastWeek := filepath.Join(bucket.Folder, "ann.mp4")
	if err := os.WriteFile(lastWeek, []byte("last week"), 0o644); err != nil {
		t.Fatal(err)
	}

	n := startLiveKit(t, "", "FJ_JOIN_KEY", testkit.JoinKey, "FJ_RESTART_IN_PLACE", "false")[0]
	publish := func() (stop func()) {
		return n.publishWHIP("talk", testkit.JoinToken(testkit.JoinKey, "talk", "ann", nil), "black", numberedBeeps)
	}
	policy := `{"participant":{` + smallVideo + `,"fileOutputs":[{"filepath":"{publisher_identity}.mp4",` + s3Of(bucket) + `}]}}`
	n.twirp("RoomService/CreateRoom", `{"name":"talk","egress":`+policy+`}`, http.StatusOK)

	stop := publish()
	n.awaitComposed("talk", 1, 3)
	n.terminate(t)
	stop()
	if keys := objects(bucket); len(keys) != 2 {
		t.Fatalf("after the stop, the bucket has %q", keys)
	}
	n.restart()
	stop = publish()
	n.awaitComposed("talk", 2, 3)

	first := n.awaitEgresses(1)[0]
	n.twirp("RoomService/RemoveParticipant", `{"room":"talk","identity":"ann"}`, http.StatusOK)
	stop()
	n.awaitEgress(first.ID, func(info egressInfo) bool { return !hasStatus("ACTIVE")(info) }) // an earlier return continues it
	publish()
	visits := n.awaitEgresses(2)
	n.twirp("RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)

	for i, visit := range visits {
		file := n.awaitEgress(visit.ID, hasStatus("COMPLETE")).FileResults[0]
		if !regexp.MustCompile(`^ann_\d{20}\.mp4$`).MatchString(file.Filename) || !strings.HasSuffix(file.Location, "/"+file.Filename) {
			t.Fatalf("visit %d has %+v", i, file)
		}
		if m := avsync.Decode(t, filepath.Join(bucket.Folder, file.Filename)); len(m.Errors) > 0 || (i == 0 && len(m.BeepNumbers()) < 4) {
			t.Errorf("%s has the beeps %v: %q", file.Filename, m.BeepNumbers(), m.Errors)
		}
	}
	if kept, keys := must(os.ReadFile(lastWeek)), objects(bucket); string(kept) != "last week" || len(keys) != 3 {
		t.Errorf("the bucket has %q, and last week's file has %d bytes", keys, len(kept))
	}
}

// Two rooms record to one filePath at once, and a third does after their end.
func TestSimultaneousRecordingsShareNoObject(t *testing.T) {
	t.Parallel()
	bucket := testkit.StartBucket(t)
	n := startLiveKit(t, "", "FJ_S3_ENDPOINT", bucket.URL, "FJ_S3_BUCKET", testkit.BucketName, "FJ_S3_REGION", "us-east-1",
		"FJ_S3_ACCESS_KEY_ID", testkit.BucketKey, "FJ_S3_SECRET_ACCESS_KEY", testkit.BucketSecret)[0]
	record := func(name string) (finish func()) {
		room := n.room(name)
		recorder := n.add(room, "recording", map[string]any{"meetingFile": true, "audioOnly": true, "participantFiles": false, "filePath": "talk.ogg"})
		stop := n.publishWHIP(room, n.person(room).token, "black", numberedBeeps)
		n.awaitComposed(room, 1, 1)

		return func() {
			n.do(http.MethodDelete, "/room/"+room+"/component/"+recorder.ID, "", http.StatusNoContent)
			stop()
			n.WaitLog(t, limit, `room_id=`+room+` .*prefix=talk.* Uploaded`)
		}
	}
	requested := func() string { return string(must(os.ReadFile(filepath.Join(bucket.Folder, "talk.ogg")))) }

	finishFirst, finishSecond := record("first"), record("second")
	finishFirst()
	first := requested()
	finishSecond()
	keys := objects(bucket)
	if requested() != first || len(keys) != 2 || !regexp.MustCompile(`^talk_\d{20}\.ogg$`).MatchString(keys[1]) {
		t.Fatalf("the second room has not spared the file of the first: %q", keys)
	}
	if m := avsync.Decode(t, filepath.Join(bucket.Folder, keys[1])); len(m.Errors) > 0 {
		t.Errorf("%s: %q", keys[1], m.Errors)
	}

	record("third")()
	if keys := objects(bucket); requested() == first || len(keys) != 2 {
		t.Errorf("the third room has not replaced the file of the first: %q", keys)
	}
}
