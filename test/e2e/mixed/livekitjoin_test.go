package mixed

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// rtcSocket is a LiveKit client without media.
type rtcSocket struct {
	t  *testing.T
	ws *websocket.Conn
}

func dialRTC(t *testing.T, n *spanlab.Node, query string) rtcSocket {
	t.Helper()
	ws, _, err := websocket.Dial(t.Context(), "ws://"+n.Address+"/rtc?protocol=16&access_token="+query, &websocket.DialOptions{HTTPClient: n.Client()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ws.CloseNow() })
	return rtcSocket{t, ws}
}

// await skips messages up to one with the given field. An empty one matches all.
func (s rtcSocket) await(field string) *lkpb.SignalResponse {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), spanlab.Limit)
	defer cancel()
	for {
		_, data, err := s.ws.Read(ctx)
		r := &lkpb.SignalResponse{}
		if err = errors.Join(err, proto.Unmarshal(data, r)); err != nil {
			s.t.Fatalf("waiting for %s: %v", field, err)
		}
		if m := r.ProtoReflect(); field == "" || m.Has(m.Descriptor().Fields().ByTextName(field)) {
			return r
		}
	}
}

func (s rtcSocket) leaves(want lkpb.DisconnectReason) {
	s.t.Helper()
	if got := s.await("leave").GetLeave(); got.GetReason() != want {
		s.t.Errorf("got %v, want %v", got, want)
	}
}

// One identity joins with changing grants, and resumes through the other node each time.
func TestLiveKitJoinsThroughAnyNode(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	for _, routing := range []string{"off", "by id", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			c := startSigningWith(t, 2, routing, func(n *spanlab.Node) {
				delete(n.Env, "FJ_JOIN_KEY")
				n.Env["FJ_LIVEKIT_KEYS"] = "key: " + secret
			})
			var previous rtcSocket
			resume, now := "", time.Now().Unix()
			for i, grant := range []string{"", `,"canPublish":false`, "", `,"hidden":true`, ""} {
				at, other := c.Nodes[i%2], c.Nodes[1-i%2]
				s := dialRTC(t, at, testkit.SignJWT(secret, `{"alg":"HS256"}`,
					fmt.Sprintf(`{"iss":"key","sub":"ana","nbf":%d,"exp":4e9,"video":{"roomJoin":true,"room":"a/b+c"%s}}`, now, grant)))
				join := s.await("join").GetJoin()
				may := join.GetParticipant().GetPermission()
				if join.GetRoom().GetName() != "a/b+c" || may.GetCanPublish() != (grant == "") || may.GetHidden() != strings.Contains(grant, "hidden") {
					t.Errorf("join %d with %s: %v", i, grant, join)
				}
				if i > 0 {
					previous.leaves(lkpb.DisconnectReason_DUPLICATE_IDENTITY)
					dialRTC(t, at, resume).leaves(lkpb.DisconnectReason_STATE_MISMATCH)
				}
				resume = s.await("refresh_token").GetRefreshToken() + "&reconnect=1&sid=" + join.GetParticipant().GetSid()
				testkit.Within(t, spanlab.Limit, "the other node learns of the session, and resumes it", func() bool {
					previous = dialRTC(t, other, resume)
					return previous.await("").GetReconnect() != nil
				})
			}
		})
	}
}
