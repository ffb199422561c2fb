//go:build bench && linux

package bench

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	pb "github.com/fjord-media/fjord/proto"
)

// TestBenchJoinViewers measures the server's CPU time for the join of a hidden viewer with a join token,
// up to the event connected, as the audience grows.
func TestBenchJoinViewers(t *testing.T) {
	const audience, sample = 3000, 250
	for _, routing := range []string{"off", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			env := map[string]string{"FJ_JOIN_KEY": testkit.JoinKey, "FJ_ROOM_ROUTING": routing, "FJ_LOG_LEVEL": "warning"}
			if routing == "spanning" {
				ports := testkit.FreePorts(t, 1)
				env["FJ_DIST_ENABLED"], env["FJ_DIST_NODE_NAME"], env["FJ_DIST_COOKIE"] = "true", "viewers@127.0.0.1", "bench"
				env["FJ_DIST_MODE"], env["FJ_DIST_EPMD"], env["ERL_EPMD_PORT"] = "name", "embedded", fmt.Sprint(ports[0])
				env["FJ_SECRET_KEY_BASE"] = strings.Repeat("bench", 13)
			}
			node := testkit.StartFjord(t, testkit.FjordOptions{Env: env}).WaitUp(t)
			testkit.Within(t, time.Minute, "the room exists", func() bool {
				status, _, _ := node.Do(http.MethodPost, "/room", `{"roomId":"webinar"}`)
				return status == http.StatusCreated
			})
			for joined := 0; joined < audience; joined += sample {
				before := cpuOf(t, node.Pid)
				for n := range sample {
					joinViewer(t, node.API, fmt.Sprint("viewer", joined+n))
				}
				if joined == 0 || (joined+sample)%1000 == 0 {
					row(fmt.Sprintf("CPU for a hidden viewer's join, audience %d, routing %s", joined+sample, routing), millis((cpuOf(t, node.Pid)-before)/sample), "")
				}
			}
		})
	}
}

func joinViewer(t *testing.T, api, identity string) {
	t.Helper()
	ws, err := mediaclient.DialSocket(api)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ws.CloseNow() })
	token := testkit.JoinToken(testkit.JoinKey, "webinar", identity, map[string]any{"hidden": true})
	for _, m := range []*pb.PeerMessage{
		{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: token}}},
		{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: `{"type":"connect","data":{"metadata":{}}}`}}},
	} {
		b, _ := proto.Marshal(m) // it is well-formed
		if err = ws.Write(t.Context(), websocket.MessageBinary, b); err == nil {
			_, _, err = ws.Read(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	ws.CloseRead(t.Context()) // replies to pings
}
