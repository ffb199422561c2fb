package mixed

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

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
