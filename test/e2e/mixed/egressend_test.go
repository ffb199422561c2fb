package mixed

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// createTalk creates a room on one of two nodes.
func (l *serviceLab) createTalk(options string) (owner, other *spanlab.Node) {
	l.t.Helper()
	owner, other = l.Nodes[0], l.Nodes[1]
	if owner.MustPostRoom(l.t, `{"roomId":"talk",`+options+`}`).Address != owner.Address {
		return other, owner
	}
	return owner, other
}

// recordTalk starts an egress, and waits until it has media.
func (l *serviceLab) recordTalk() (egress string) {
	l.t.Helper()
	egress = l.startEgress(l.Nodes[0])
	l.awaitEgress(l.Nodes[0], egress, "ACTIVE")
	l.expectWebhooks("egress_started STARTING", "egress_updated ACTIVE")
	return egress
}

func TestEgressEndsWithItsRoom(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		for _, options := range []string{`"peerlessPurgeTimeout":3`, `"peerlessPurgeTimeout":3,"persistent":true`, `"persistent":true`} {
			t.Run(fmt.Sprint(routing, " ", options), func(t *testing.T) {
				withServices(t, 2, routing, nil, func(t *testing.T, l *serviceLab) {
					n, _ := l.createTalk(options)
					speaker := l.Join(n, "talk", spanlab.Audio("voice"))
					egress := l.recordTalk()
					l.expect(n.Fjord, apiRequest{http.MethodDelete, "/room/talk/peer/" + speaker.Account.Peer.ID, ""}, http.StatusNoContent)
					if options == `"persistent":true` {
						l.twirp(n, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
					}
					testkit.Within(t, spanlab.Limit, "the room ends", func() bool { return n.Status(http.MethodGet, "/room/talk", "") == http.StatusNotFound })
					time.Sleep(5 * time.Second) // a recording waits for late audio
					l.expectWebhooks("egress_updated ENDING", "egress_ended COMPLETE")
					l.twirp(n, "Egress/ListEgress", egress, http.StatusOK, "EGRESS_COMPLETE", "!has not reported")
				})
			})
		}
	}
}

// The side without the speaker removes the room by its timeout, and the other side takes that back.
func TestEgressOutlastsATimeoutInAPartition(t *testing.T) {
	for _, c := range []struct {
		speakerAt string
		beyond    time.Duration // how long the partition outlasts the timeout
	}{{"the owner", 2 * time.Second}, {"the other node", 2 * time.Second}, {"the other node", 28 * time.Second}} {
		t.Run("speaker at "+c.speakerAt+" for "+c.beyond.String(), func(t *testing.T) {
			withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
				owner, other := l.createTalk(`"peerlessPurgeTimeout":3`)
				n, alone := owner, other
				if c.speakerAt == "the other node" {
					n, alone = other, owner
				}
				l.ConnectResuming([]string{n.Address}, n.AddPeer("talk"), nil, spanlab.Audio("voice"))
				egress := l.recordTalk()
				l.Split(alone)
				testkit.Within(t, 3*time.Minute, "the timeout expires", func() bool { return len(alone.Matches("because it was peerless")) > 0 })
				time.Sleep(c.beyond)
				alone.Host.Mend()
				time.Sleep(time.Minute)
				for _, n := range l.Nodes {
					l.twirp(n, "Egress/ListEgress", egress, http.StatusOK, "EGRESS_ACTIVE")
				}
				l.twirp(n, "Egress/StopEgress", egress, http.StatusOK)
				l.awaitEgress(n, egress, "COMPLETE")
			})
		})
	}
}

func TestEgressEndsAfterTheLossOfItsSpeaker(t *testing.T) {
	withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
		n, other := l.createTalk(`"peerlessPurgeTimeout":3`)
		l.Join(other, "talk", spanlab.Audio("voice"))
		egress := l.recordTalk()
		other.Kill(t)
		testkit.Within(t, 3*time.Minute, "the timeout expires", func() bool { return len(n.Matches("because it was peerless")) > 0 })
		time.Sleep(time.Minute) // the other node might only be cut off
		l.awaitEgress(n, egress, "COMPLETE")
	})
}
