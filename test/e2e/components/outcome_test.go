//go:build e2e

package components

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	pb "github.com/fjord-media/fjord/proto"
)

// TestRecordingWebhook: deleting a room finishes its recording, and the room's webhook gets the location.
func TestRecordingWebhook(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg")
	cam := camera.Start(t, camera.Options{})
	for _, routing := range []string{"off", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			finished := make(chan *pb.ServerMessage_RecordingFinished, 8)
			backend := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				if m := (&pb.ServerMessage{}); proto.Unmarshal(body, m) == nil && m.GetRecordingFinished() != nil {
					finished <- m.GetRecordingFinished()
				}
			}))
			t.Cleanup(backend.Close)
			n := &node{t: t, resources: t.TempDir(), env: map[string]string{
				"FJ_WEBHOOK_TOPICS": "recording", "FJ_ROOM_ROUTING": routing, "FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": "a@localhost",
				"FJ_DIST_EPMD": "external", "ERL_EPMD_PORT": fmt.Sprint(mapper.Start(t).Port()),
			}}
			n.restart()
			room := n.MustPostRoom(t, fmt.Sprintf(`{"videoCodec":"h264","webhookUrl":%q}`, backend.URL)).ID
			n.add(room, "rtsp", map[string]any{"sourceUri": cam.URL()})
			c := n.add(room, "recording", map[string]any{"format": "mp4"})
			testkit.Within(t, limit, "the recording has begun", func() bool {
				found, _ := filepath.Glob(filepath.Join(n.resources, "raw_recordings", room, "*", "*.mp4*"))
				return len(found) > 0
			})
			n.do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
			testkit.Within(t, limit, "the webhook is called", func() bool { return len(finished) > 0 })
			got := <-finished
			found, _ := filepath.Glob(filepath.Join(n.resources, got.GetLocation(), "*.mp4"))
			if got.GetRoomId() != room || got.GetComponentId() != c.ID || got.GetType() != "recording" || "http://"+got.GetNodeAddress() != n.API || len(found) != 1 {
				t.Errorf("%v from %s, with the files %q", got, n.API, found)
			}
		})
	}
}
