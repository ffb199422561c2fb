//go:build e2e

package mixed

import (
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// During a rolling upgrade, a node that stops moves its calls to nodes of either version.
// Each peer publishes and subscribes, and neither may join again.
func TestCallsMoveToAndFromARelease(t *testing.T) {
	t.Parallel()
	release := testkit.ReleaseBinary(t)
	c := spanlab.New(t)
	current, older := c.AddNode(nil), c.AddNode(nil)
	older.Binary = release
	current.Start()
	older.Start()
	c.WaitTrunks(spanlab.Limit)
	p, _, _, _ := newPair(t, c)
	p.join(current, current)
	p.reachNode(current, current)
	for _, move := range []struct{ from, to *spanlab.Node }{{current, older}, {older, current}} {
		move.from.BeginMoves()
		p.reachNode(move.to, move.to)
		testkit.Within(t, spanlab.Limit, "both moves have ended", func() bool {
			return p.joins() > 2 || move.from.Metric(`fjord_moves_total{result="moved"}`) == 2 &&
				p.a.History().Address == move.to.Address && p.b.History().Address == move.to.Address
		})
		p.flows()
		p.neverRejoined()
		p.heardOnce(1)
		move.from.Request(http.MethodDelete, "/drain", "", nil)
	}
	p.endsUnnoticed(current, older)
}

// The release knows no captions. Its node must ignore them, and keep the trunk.
func TestCaptionsPassARelease(t *testing.T) {
	t.Parallel()
	c := spanlab.New(t)
	current, older := c.AddNode(nil), c.AddNode(nil)
	older.Binary = testkit.ReleaseBinary(t)
	current.Start()
	older.Start()
	c.WaitTrunks(spanlab.Limit)
	room := current.MustPostRoom(t, "").ID
	defer current.Status(http.MethodDelete, "/room/"+room, "")
	ana, ben := c.Join(current, room, spanlab.Audio("mic")), c.Join(older, room)
	ben.Sees("mic")

	_, token := agentlab.Add(t, current.Fjord, room, `{}`)
	say(agentlab.Connect(t, current.Fjord, token), ana.Peer.ID, "mic", "Hello")
	learns(t, ana, `"text":"Hello"`)
	ben.Sees("mic")
	if seat := current.Seats(room)[ben.Peer.ID]; seat != older.Name || strings.Contains(older.Log(), "is not understood") {
		t.Errorf("Ben is on %s, and the release has logged: %s", seat, older.Log())
	}
}
