package mixed

// A LiveKit session outlasts a pause of its media node, and the wait for that node costs little if it is lost.

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// pauseLab has a call of two nodes. The media of ana are on far.
type pauseLab struct {
	*backendLab
	near, far *spanlab.Node
	ana       grantsClient
	sid       string
}

func inPauseLab(t *testing.T, name string, test func(*testing.T, *pauseLab)) {
	t.Helper()
	for owner := range 2 {
		t.Run(fmt.Sprint(name, " owner ", owner), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := &pauseLab{backendLab: startBackendLab(t, layout{"spanning", "spanning", 2}, ownRegion)}
				l.near, l.far = l.Nodes[0], l.Nodes[1]
				l.Nodes[owner].MustPostRoom(t, `{"roomId":"r"}`)
				l.activate(l.near, "observer")
				l.ana, l.sid = l.activate(l.far, "ana")
				time.Sleep(2 * time.Second)
				test(t, l)
			})
		})
	}
}

// resume returns the first response.
func (l *pauseLab) resume(n *spanlab.Node) *lkpb.SignalResponse {
	l.t.Helper()
	_ = l.ana.ws.CloseNow()
	l.ana.rtcSocket = dialRTC(l.t, n, l.ana.refresh+"&reconnect=1&sid="+l.sid)
	return l.ana.await("")
}

// joinsAgain is one attempt. A room admits no client while it waits for a silent node to confirm that.
func (l *pauseLab) joinsAgain() bool {
	ws, _, err := websocket.Dial(l.t.Context(), "ws://"+l.near.Address+"/rtc?protocol=16&access_token="+l.ana.refresh, &websocket.DialOptions{HTTPClient: l.near.Client()})
	if err != nil {
		return false
	}
	l.t.Cleanup(func() { _ = ws.CloseNow() })
	return rtcSocket{l.t, ws}.await("").GetJoin() != nil
}

// keepsSession resumes again if the websocket is closed, as the SDKs do.
func (l *pauseLab) keepsSession(lasts time.Duration) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), lasts)
	defer cancel()
	for ctx.Err() == nil {
		_, data, err := l.ana.ws.Read(ctx)
		r := &lkpb.SignalResponse{}
		if err != nil {
			r = l.resume(l.near)
		} else if err = proto.Unmarshal(data, r); err != nil {
			l.t.Fatal(err)
		}
		if r.GetLeave() != nil {
			l.t.Fatalf("the session has ended: %v", r)
		}
	}
	if len(l.events) > 0 {
		l.t.Errorf("the backend gets %v", <-l.events)
	}
}

func TestLiveKitResumeWaitsForAPausedMediaNode(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ pause, resumeAt time.Duration }{{900 * ms, 0}, {1500 * ms, 0}, {1500 * ms, 1000 * ms}, {3000 * ms, 0}, {3000 * ms, 2950 * ms}, {5000 * ms, 0}} {
		inPauseLab(t, fmt.Sprint(c.pause, " at ", c.resumeAt), func(t *testing.T, l *pauseLab) {
			l.Freeze(l.far, c.pause)
			time.Sleep(c.resumeAt)
			if first := l.resume(l.near); first.GetReconnect() == nil {
				t.Fatalf("the resume gets %v", first)
			}
			l.keepsSession(6 * time.Second)
		})
	}
	inPauseLab(t, "open websocket", func(_ *testing.T, l *pauseLab) {
		l.resume(l.near)
		time.Sleep(3 * time.Second)
		l.Freeze(l.far, 3200*ms)
		l.keepsSession(9 * time.Second)
	})
}

func TestLiveKitClientOfALostMediaNodeJoinsAgain(t *testing.T) {
	for fault, limit := range map[string]time.Duration{"crash": time.Second, "power loss": 6 * time.Second} {
		for _, state := range []string{"resumes", "is open"} {
			inPauseLab(t, fault+" "+state, func(t *testing.T, l *pauseLab) {
				if state == "is open" {
					l.resume(l.near)
					time.Sleep(3 * time.Second)
				}
				began := time.Now()
				if fault == "crash" {
					l.far.Kill(t)
				} else {
					powerOff(t, l.Cluster, l.far)
				}
				var leave *lkpb.LeaveRequest
				if state == "resumes" {
					leave = l.resume(l.near).GetLeave()
				} else {
					leave = l.ana.await("leave").GetLeave()
				}
				told := time.Since(began)
				testkit.Within(t, limit, "the client joins again", l.joinsAgain)
				t.Logf("gets a leave after %v, and has joined after %v", told, time.Since(began))
				if leave.GetAction() != lkpb.LeaveRequest_RECONNECT || time.Since(began) > limit {
					t.Errorf("got %v, and the limit is %v", leave, limit)
				}
			})
		}
	}
}
