package mixed

import (
	"fmt"
	"testing"
	"time"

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
