package mixed

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// enter joins through a node. Such a client has no media, and the server ends its session after 20 s.
func (l *grantsLab) enter(n *spanlab.Node, identity string) (c grantsClient, sid string) {
	l.t.Helper()
	c = grantsClient{rtcSocket: dialRTC(l.t, n, l.token(identity, ""))}
	sid = c.await("join").GetJoin().GetParticipant().GetSid()
	c.refresh = c.await("refresh_token").GetRefreshToken()
	return c, sid
}

func (c grantsClient) seesLeave(sid string, want lkpb.DisconnectReason) {
	c.t.Helper()
	for {
		for _, p := range c.await("update").GetUpdate().GetParticipants() {
			if p.Sid == sid && p.State == lkpb.ParticipantInfo_DISCONNECTED {
				if p.DisconnectReason != want {
					c.t.Errorf("%s has left with %v, want %v", p.Identity, p.DisconnectReason, want)
				}
				return
			}
		}
	}
}

func TestLiveKitParticipantsGetTheReasonOfALeave(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		observer, _ := l.enter(l.backend, "observer")
		ben, sid := l.enter(l.entry, "ben")
		time.Sleep(time.Second)
		ben.leave()
		observer.seesLeave(sid, lkpb.DisconnectReason_CLIENT_INITIATED)

		_, sid = l.enter(l.entry, "ana")
		time.Sleep(time.Second)
		l.call("RemoveParticipant", "")
		observer.seesLeave(sid, lkpb.DisconnectReason_PARTICIPANT_REMOVED)

		cy, sid := l.enter(l.entry, "cy")
		time.Sleep(time.Second)
		cy.say("simulate {node_failure: true}")
		observer.seesLeave(sid, lkpb.DisconnectReason_STATE_MISMATCH)

		if l.routing == "spanning" {
			_, sid = l.enter(l.entry, "dan")
			observer, own := l.enter(l.backend, "observer")
			time.Sleep(time.Second)
			l.entry.Kill(t)
			time.Sleep(18 * time.Second) // dan has 15 s to join again once its node is declared dead
			observer.rtcSocket = dialRTC(t, l.backend, observer.refresh+"&reconnect=1&sid="+own)
			observer.seesLeave(sid, lkpb.DisconnectReason_SERVER_SHUTDOWN)
		}
	})
}

func TestLiveKitPublisherWithoutPacketsIsLost(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		ana, _ := l.enter(l.entry, "ana")
		ana.publishes("MICROPHONE")
		var got []lkpb.ConnectionQuality
		for range 2 {
			got = append(got, ana.await("connection_quality").GetConnectionQuality().GetUpdates()[0].GetQuality())
		}
		if fmt.Sprint(got) != "[EXCELLENT LOST]" {
			t.Errorf("got %v", got)
		}
	})
}

func TestLiveKitParticipantHasTwentySecondsToResume(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		for i, n := range l.Nodes { // without spanning rooms, one of them forwards the websocket
			c, sid := l.enter(n, fmt.Sprint("caller", i))
			_ = c.ws.CloseNow()
			time.Sleep(17 * time.Second)
			resumed := dialRTC(t, n, c.refresh+"&reconnect=1&sid="+sid)
			if first := resumed.await(""); first.GetReconnect() == nil {
				t.Fatalf("through %s: %v", n.Name, first)
			}
			observer, _ := l.enter(l.backend, fmt.Sprint("observer", i))
			_ = resumed.ws.CloseNow()
			observer.seesLeave(sid, lkpb.DisconnectReason_CONNECTION_TIMEOUT)
		}
	})
}

func TestLiveKitResumeWithoutASID(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		l.enter(l.entry, "ben")
		dialRTC(t, l.entry, l.token("ana", "")+"&reconnect=1").leaves(lkpb.DisconnectReason_STATE_MISMATCH)
		ana, _ := l.enter(l.entry, "ana")
		time.Sleep(time.Second)
		for _, n := range l.Nodes {
			if first := dialRTC(t, n, ana.refresh+"&reconnect=1").await(""); first.GetReconnect() == nil {
				t.Errorf("through %s: %v", n.Name, first)
			}
		}
	})
}

// ownRegion keeps the media of a node's clients on that node.
func ownRegion(n *spanlab.Node) { n.Env["FJ_REGION"] = strings.ReplaceAll(n.Host.Addr(), ".", "-") }

// The room's owner, the leaver and the observer have a node each. Where the leaver's link to the observer is the
// slowest, the room's record reports the leave before the relay does.
func TestLiveKitLeaveHasItsReasonAtAnyDelay(t *testing.T) {
	for _, c := range []struct {
		routing       string
		direct, other float64 // one way, in ms
	}{
		{"transparent", 250, 250},
		{"spanning", testkit.LANDelay, testkit.LANDelay},
		{"spanning", 250, 250},
		{"spanning", 400, 400},
		{"spanning", 100, testkit.LANDelay},
		{"spanning", 400, testkit.LANDelay},
		{"spanning", testkit.LANDelay, 400},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startBackendLab(t, layout{c.routing, c.routing, 3}, ownRegion)
				owner, observers, leavers := l.Nodes[0], l.Nodes[1], l.Nodes[2]
				owner.MustPostRoom(t, `{"roomId":"r"}`)
				observer, _ := l.activate(observers, "observer")
				ana, sid := l.activate(leavers, "ana")
				for _, from := range l.Nodes {
					for _, to := range l.Others(from) {
						shape := netem.Shape{Delay: c.direct}
						if from == owner || to == owner {
							shape.Delay = c.other
						}
						from.Host.Simulated.SetLink(to.Host.Simulated, shape)
					}
				}
				time.Sleep(5 * time.Second) // until no message of the joins is in a tunnel

				began := time.Now()
				ana.say("leave {reason: USER_REJECTED}")
				observer.seesLeave(sid, lkpb.DisconnectReason_USER_REJECTED)
				links := 2.0 // to the owner, and from there to the observer
				if c.routing == "transparent" {
					links += 2 // a tunnel has one request in flight
				}
				took, limit := time.Since(began), time.Duration(links*c.other+50)*time.Millisecond
				if took > limit {
					t.Errorf("the observer has waited for %v, and the limit is %v", took, limit)
				}
				l.receives("participant_left ana DISCONNECTED USER_REJECTED")
			})
		})
	}
}
