package mixed

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The network passes ICE checks but no certificate, until the server ends the DTLS handshake.
func TestPeerOutlastsAHandshakeTimeout(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, owner, second, _ := newPair(t, spanlab.Start(t, nil))
		p.Clients.Drop(testkit.Packets{UDP: true, LongerThan: 320})
		p.a = p.JoinResuming(second, p.room, spanlab.Audio("a"))
		testkit.Within(t, 3*spanlab.Limit, "the server closes the websocket", func() bool { return len(p.a.History().Closes) > 0 })
		p.Clients.Mend()
		if got, want := p.a.History().Closes[0], "1012 Connection timed out, connect again"; got != want {
			t.Fatalf("closed with %q, want %q", got, want)
		}
		p.b = p.JoinResuming(owner, p.room, camera("b"))
		p.flows()
		if crashes := p.hook.counts("peer_crashed"); len(crashes) > 0 {
			t.Errorf("peers were reported as crashed: %v", crashes)
		}
	})
}
