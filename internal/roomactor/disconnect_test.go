package roomactor

import (
	"fmt"
	"io"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestDisconnectReasons(t *testing.T) {
	for want, end := range map[room.Disconnect]func(p *people, peer string, s room.PeerSession){
		room.Left:           func(_ *people, _ string, s room.PeerSession) { s.Gone(nil) },
		room.ConnectionLost: func(_ *people, _ string, s room.PeerSession) { s.Gone(io.ErrUnexpectedEOF) },
		room.UnknownReason:  func(_ *people, _ string, s room.PeerSession) { s.Gone(fmt.Errorf("wrapped: %w", room.UnknownReason)) },
		room.Removed:        func(p *people, peer string, _ room.PeerSession) { _ = p.DeletePeer(timeout(p.t), p.room, peer) },
		room.RoomEnded:      func(p *people, _ string, _ room.PeerSession) { _ = p.Delete(timeout(p.t), p.room) },
		room.NodeLost:       func(p *people, _ string, _ room.PeerSession) { _ = p.StopAll(timeout(p.t), true) },
	} {
		t.Run(string(want), func(t *testing.T) {
			p := startPeople(t, room.Config{})
			p.add() // never connected, so it has no reason
			peer := p.add()
			_, session := p.join(peer)
			end(p, peer, session)
			var got []room.Disconnect
			wait.For(t, "an event has a reason", func() bool {
				for _, e := range p.seen(p.room) {
					if reason := room.ReasonOf(e); reason != "" {
						got = append(got, reason)
					}
				}
				return len(got) > 0
			})
			if len(got) != 1 || got[0] != want {
				t.Errorf("reasons %v", got)
			}
		})
	}
}
