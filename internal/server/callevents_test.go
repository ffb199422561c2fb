package server

import (
	"testing"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// The state of a call reaches the sockets of all nodes that opted in, and no other socket or webhook.
func TestCallStatesAreOptIn(t *testing.T) {
	for _, routing := range []string{"transparent", config.RoutingSpanning} {
		simulateAs(t, routing, func(t *testing.T) {
			nodes := startPair(t, routing)
			hook, url := signedWebhook(t)
			var usual, opted []*inbox
			for _, r := range nodes {
				usual = append(usual, r.subscribe(t, pb.ServerMessage_EVENT_TYPE_SERVER_NOTIFICATION))
				opted = append(opted, r.subscribe(t, pb.ServerMessage_EVENT_TYPE_SIP))
			}
			ended := room.CallStatus{State: "ended", PhoneNumber: "+1", Reason: "busy", SIPStatus: 486, Detail: "486 Busy"}
			for _, b := range opted {
				wait.For(t, "the socket is notified", func() bool {
					nodes[0].bus.Publish(room.CallStateChanged{ID: "r", Component: "c", CallStatus: ended, Webhook: url})
					return len(b.matching("call_state_changed r c ended +1 busy 486 486 Busy")) > 0
				})
			}
			nodes[0].delivery.Hooks.Deliver(url, room.HLSUploaded{ID: "r"})
			for _, b := range append(usual, hook) {
				wait.For(t, "a later event arrives", func() bool {
					nodes[0].bus.Publish(room.HLSUploaded{ID: "r"})
					return len(b.matching("hls_uploaded r")) > 0
				})
				if got := b.matching("call_"); len(got) > 0 {
					t.Errorf("without opting in: %q", got)
				}
			}
		})
	}
}
