package mixed

// Resume where rooms do not span nodes.

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// In a cluster, join tokens enter at the node that does not have the room, which tunnels their websockets.
func TestResumeWithoutSpanning(t *testing.T) {
	for name, nodes := range map[string]int{"one node": 1, "off": 2, "transparent": 2} {
		simlab.Subtest(t, name, func(t *testing.T) {
			c := startSigning(t, nodes, strings.Replace(name, "one node", "off", 1))
			p, owner, entry, _ := newPair(t, c)
			account := func(identity string) spanlab.Account {
				if nodes == 1 {
					return p.account(owner)
				}
				return signed(p.room, identity, claims{"permissions": claims{"sendMessages": true}})
			}
			connect := func(source *sfupeer.Source) *spanlab.ResumingPeer {
				return c.ConnectResuming([]string{entry.Address}, account(source.ID), nil, source)
			}
			p.a, p.b = connect(spanlab.Audio("a")), connect(camera("b"))
			absent, crashes, replaced := connect(spanlab.Audio("absent")), connect(spanlab.Audio("crashes")), connect(spanlab.Audio("replaced"))
			plain := c.Rejoin(entry, account("plain"), spanlab.Audio("plain"))
			p.b.Sees("a", "absent", "crashes", "replaced", "plain")
			plain.Sees("a")

			lost := time.Now()
			absent.PauseAt(sfupeer.Dial)
			absent.Reset()
			crashes.Close()
			_ = plain.Conn.CloseNow() // its packets go on
			away := replaced.PauseAt(sfupeer.Dial)
			replaced.Reset()
			reaches(t, away)
			c.Rejoin(entry, replaced.Account, spanlab.Audio("successor"))
			p.b.Sees("successor")

			for i := range rounds(5, 20) {
				away := p.a.PauseAt(sfupeer.Dial)
				p.talk()
				p.a.Reset()
				reaches(t, away)
				p.talk()
				p.flows()
				away.Release()
				testkit.Within(t, spanlab.Limit, "the client resumes", func() bool { return p.a.History().Resumes > i })
			}
			if p.heardOnce(1); p.joins() != 2 {
				t.Errorf("a client has joined again: %+v", p.a.History())
			}

			const left = cameIn + " peer_disconnected track_removed"
			for _, id := range []string{plain.ID(), crashes.Peer.ID, absent.Peer.ID} {
				p.heardWithin(t, afterResumeWait, p.room, id, left, owner)
			}
			if waited := time.Since(lost); waited < 15*time.Second {
				t.Errorf("the peer whose packets arrive was disconnected after %s", waited)
			}
			var order []string
			for _, event := range p.hook.of(p.room) {
				if id, found := strings.CutPrefix(event, "peer_disconnected "+p.room+" "); found {
					order = append(order, id)
				}
			}
			if len(order) != 3 || order[2] != absent.Peer.ID {
				t.Errorf("disconnected: %v, want %s after %s and %s", order, absent.Peer.ID, plain.ID(), crashes.Peer.ID)
			}
			if waits := "has lost its websocket"; len(owner.Matches(plain.ID()+".*"+waits)) > 0 || len(owner.Matches(crashes.Peer.ID+".*"+waits)) == 0 {
				t.Error("the node must wait only for clients that have announced resume")
			}
			p.heard(t, p.room, p.a.Peer.ID, cameIn, owner)
		})
	}
}
