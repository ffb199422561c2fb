package span

import (
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestEventOfAComponentOnAnotherNodeIsAnnounced(t *testing.T) {
	playable := room.HLSPlayable{ID: "r", Component: "hls"}
	var announced atomic.Bool
	n := startLoneNode(t, func(o *Options) {
		o.Notify = func(n replica.Notification) {
			if e, ok := n.Event.(room.HLSPlayable); ok && e == playable {
				announced.Store(true)
			}
		}
	})
	n.meetB()

	n.fromB(envelope{Notice: noticeOf(playable)})
	wait.For(t, "the event is announced", announced.Load)
}
