package mixed

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The room's name returns at once, and again when no record of it is left.
func TestLessonsOfOneNameKeepTheirFiles(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n, sizes := l.Nodes[0], map[string]int64{}
		lesson := func(length time.Duration, earlier ...string) {
			l.twirp(n, "RoomService/CreateRoom", `{"name":"talk","egress":{"room":`+audioFile("{room_name}")+`}}`, http.StatusOK)
			speaker := l.Join(n, "talk", spanlab.Audio("voice"))
			time.Sleep(length)
			l.twirp(n, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
			speaker.Close()
			file := l.expectStatuses(n, append(earlier, "COMPLETE")...)[len(earlier)].Files[0]
			sizes[file.Location] = file.Size
		}

		lesson(2 * time.Second)
		lesson(3*time.Second, "COMPLETE")
		n.Terminate()
		time.Sleep(7 * 24 * time.Hour)
		l.launch(n)
		l.expectStatuses(n)
		lesson(4 * time.Second)

		for name, size := range sizes {
			if info, err := os.Stat(name); err != nil || info.Size() != size || len(sizes) != 3 {
				t.Errorf("%s is not as its result says: %v; the files are %v", name, err, sizes)
			}
		}
	})
}

func TestRoomsOnTwoNodesShareNoObject(t *testing.T) {
	withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
		a, b := l.Nodes[0], l.Nodes[1]
		l.twirp(a, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		l.twirp(b, "RoomService/CreateRoom", `{"name":"other"}`, http.StatusOK)
		request := func(room string) string {
			return fmt.Sprintf(`{"roomName":%q,"audioOnly":true,"file":{"filepath":"same"}}`, room)
		}

		first := decodeResponse[listedEgress](t, l.twirp(a, startEgress, request("talk"), http.StatusOK))
		l.twirp(b, startEgress, request("other"), http.StatusPreconditionFailed, first.ID)
		l.twirp(b, "RoomService/CreateRoom", `{"name":"third","egress":{"room":`+request("third")+`}}`, http.StatusOK)
		l.twirp(a, "Egress/ListEgress", `{"roomName":"third"}`, http.StatusOK, `"filename":"same_`, "!FAILED")

		rest := (&layoutLab{t: t}).ask(b, http.MethodPost, "/room/talk/component", `{"type":"recording","options":{"format":"mp4"}}`)
		if !strings.Contains(rest.warning, first.ID) {
			t.Errorf("a recording beside the egress gets %+v", rest)
		}

		l.twirp(a, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
		l.twirp(b, startEgress, request("other"), http.StatusOK, `"filename":"same.ogg"`)
	})
}

// recordToBucket starts a recording of a room with the path "same", and returns what stops it.
func (l *serviceLab) recordToBucket(n *spanlab.Node, room, api, endpoint string) (stop func()) {
	l.t.Helper()
	if api == "egress" {
		request := fmt.Sprintf(`{"roomName":%q,"audioOnly":true,"file":{"filepath":"same",%s}}`, room, s3Field(endpoint))
		id := decodeResponse[listedEgress](l.t, l.twirp(n, startEgress, request, http.StatusOK)).ID
		return func() { l.twirp(n, "Egress/StopEgress", `{"egressId":"`+id+`"}`, http.StatusOK) }
	}

	path := "/room/" + room + "/component"
	body := fmt.Sprintf(`{"type":"recording","options":{"meetingFile":true,"audioOnly":true,"participantFiles":false,"filePath":"same",
		"credentials":{"endpoint":%q,"bucket":%q,"region":"","accessKeyId":"key","secretAccessKey":"secret"}}}`, endpoint, s3model.Bucket)
	added := decodeResponse[struct{ Data struct{ ID string } }](l.t, l.expect(n.Fjord, apiRequest{http.MethodPost, path, body}, http.StatusCreated))
	return func() {
		l.expect(n.Fjord, apiRequest{http.MethodDelete, path + "/" + added.Data.ID, ""}, http.StatusNoContent)
	}
}

// awaitFiles waits until a store has accepted some files whose keys begin with "same", and returns those keys.
func awaitFiles(t *testing.T, store *s3model.Store, count int) (keys []string) {
	t.Helper()
	testkit.Within(t, time.Minute, "the bucket has the files", func() bool {
		keys = nil
		for _, w := range store.Writes() {
			if w.Status == http.StatusOK && strings.HasPrefix(w.Key, "same") {
				keys = append(keys, w.Key)
			}
		}
		return len(keys) >= count
	})
	return keys
}

func TestSimultaneousRecordingsShareNoObjectWithoutReads(t *testing.T) {
	for last, kind := range map[string]s3model.Kind{"egress": {PutOnly: true}, "REST": {PutOnly: true, Conditions: s3model.Ignores}} {
		t.Run(last+" ends last", func(t *testing.T) {
			withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
				a, b, store := l.Nodes[0], l.Nodes[1], s3model.New(kind)
				endpoint := serveStore(t, l.Clients, store)
				for room, n := range map[string]*spanlab.Node{"talk": a, "other": b} {
					l.twirp(n, "RoomService/CreateRoom", `{"name":"`+room+`"}`, http.StatusOK)
					l.Join(n, room, spanlab.Audio("voice"))
				}

				stopLast := l.recordToBucket(a, "talk", last, endpoint)
				time.Sleep(time.Second)
				stopFirst := l.recordToBucket(b, "other", "REST", endpoint)
				time.Sleep(2 * time.Second)
				stopFirst()
				awaitFiles(t, store, 1)
				stopLast()
				if keys := awaitFiles(t, store, 2); keys[0] == keys[1] {
					t.Fatalf("the files are %q", keys)
				}

				stop := l.recordToBucket(a, "talk", "egress", endpoint)
				time.Sleep(2 * time.Second)
				stop()
				if keys := awaitFiles(t, store, 3); slices.Index(keys, "same.ogg") != 2 {
					t.Errorf("a later egress does not get the requested name: %q", keys)
				}
			})
		})
	}
}
