package span

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Each case changes the facts of a client that retries, and whose media have been on node b for a minute.
func TestDecide(t *testing.T) {
	type (
		change  = func(*joinFacts)
		changes = []change
	)
	now := time.UnixMilli(1e12)
	var (
		arrives  = func(f *joinFacts) { f.step = arrived }
		declined = func(f *joinFacts) { f.step = wasDeclined }
		fails    = func(f *joinFacts) { f.step = hasFailed }
		waited   = func(f *joinFacts) { f.step = awaitedMove }
		triedB   = func(f *joinFacts) { f.failed = []replica.Node{nodeB} }

		starts    = func(f *joinFacts) { f.ticket = admit.Ticket{Starts: true} }
		resumes   = func(f *joinFacts) { f.ticket = admit.Ticket{JoinsMove: true} }
		rejoins   = func(f *joinFacts) { f.ticket = admit.Ticket{Rejoins: true} }
		anonymous = func(f *joinFacts) { f.hasClientID = false }

		drains     = func(f *joinFacts) { f.draining = true }
		stops      = func(f *joinFacts) { f.draining, f.stopping = true, true }
		evacuated  = func(f *joinFacts) { f.evacuated = true }
		left       = func(f *joinFacts) { f.left = true }
		alone      = func(f *joinFacts) { f.hasSuccessor = false }
		noBalancer = func(f *joinFacts) { f.balanced = false }
		warned     = func(f *joinFacts) { f.warned = true }

		moving       = func(f *joinFacts) { f.presence.Target, f.target = nodeC, nodeRunning }
		interrupted  = func(f *joinFacts) { f.presence.Interrupted = true }
		disconnected = func(f *joinFacts) { f.presence.Connected = false }
		justJoined   = func(f *joinFacts) { f.presence.Since = now.Add(-silenceLimit).UnixMilli() }
		cannotResume = func(f *joinFacts) { f.presence.Resumes = false }
		seatLost     = func(f *joinFacts) { f.seatLost = true }
		linkSilent   = func(f *joinFacts) { f.seatLinkSilent = true }
		seatIs       = func(l liveness) change { return func(f *joinFacts) { f.seat = l } }
		targetIs     = func(l liveness) change { return func(f *joinFacts) { f.target = l } }

		refused, reads, waits = decision{route: refuse}, decision{route: awaitRecord}, decision{route: awaitMove}
		toB, toC              = decision{route: toHolder, holder: nodeB}, decision{route: toHolder, holder: nodeC}
		placed                = decision{route: toPlacement}
	)
	for _, c := range []struct {
		name    string
		changes changes
		want    decision
	}{
		{"a client arrives", changes{arrives}, reads},
		{"at a draining node", changes{arrives, drains}, refused},
		{"at a draining node that it would come back to", changes{arrives, drains, noBalancer}, reads},
		{"at the last node, which drains", changes{arrives, drains, alone}, reads},
		{"at the last node, which stops", changes{arrives, stops, alone}, refused},
		{"an agent that was told to use another node", changes{arrives, warned}, refused},
		{"a client that does not retry, at a stopping node", changes{arrives, starts, stops}, reads},
		{"the same at the last node", changes{arrives, starts, alone}, reads},
		{"the same at the last node, which stops", changes{arrives, starts, stops, alone}, refused},
		{"the same after the goodbye", changes{arrives, resumes, left}, refused},

		{"a full node has declined", changes{declined, stops, evacuated}, reads},
		{"an attempt has failed during a stop", changes{fails, stops}, reads},
		{"the evacuation has ended a resume", changes{fails, resumes, evacuated}, refused},
		{"the evacuation has ended a first join", changes{fails, starts, evacuated}, reads},
		{"the goodbye has ended a first join", changes{fails, starts, left}, refused},

		{"the peer is moving", changes{moving}, waits},
		{"the move has outlasted the wait", changes{moving, waited}, placed},
		{"the source of the move is lost", changes{moving, seatLost}, placed},
		{"the moving peer is interrupted", changes{moving, interrupted}, placed},
		{"the moving peer has left", changes{moving, disconnected}, placed},
		{"a resume takes part in the move", changes{moving, resumes}, toB},
		{"the source has refused that resume", changes{moving, resumes, triedB}, waits},
		{"a websocket follows its move", changes{moving, rejoins}, waits},

		{"a client that can join again", nil, placed},
		{"a client that can only resume", changes{resumes}, toB},
		{"its media node may be paused", changes{resumes, linkSilent}, toB},
		{"its media node has failed it", changes{resumes, triedB}, placed},
		{"its media node is silent", changes{resumes, moving, seatIs(nodeSilent)}, placed},
		{"its media are on this node", changes{resumes, moving, seatIs(thisNode)}, placed},
		{"its media node has exited", changes{resumes, seatIs(nodeGone)}, placed},
		{"its session is interrupted", changes{resumes, interrupted}, placed},
		{"its session has ended", changes{resumes, disconnected}, placed},
		{"the source has exited after the move", changes{resumes, moving, interrupted, seatIs(nodeGone)}, toC},
		{"the target is silent too", changes{resumes, moving, seatIs(nodeGone), targetIs(nodeSilent)}, placed},

		{"the relay link to the media node is silent", changes{linkSilent}, decision{route: toPlacement, avoid: nodeB}},
		{"it was silent before the peer connected", changes{linkSilent, justJoined}, placed},
		{"the connected client does not resume", changes{linkSilent, cannotResume}, placed},
		{"the new client has no id", changes{linkSilent, anonymous}, placed},

		{"a first join", changes{starts}, placed},
		{"a first join during a drain", changes{starts, drains}, decision{route: toPlacement, late: true}},
		{"a resume of a session from the drain", changes{resumes, drains, justJoined}, decision{route: toHolder, holder: nodeB, late: true}},
		{"a resume of a session from before it", changes{resumes, drains}, toB},
		{"a client that retries, and came before the drain", changes{drains, justJoined}, placed},
	} {
		f := joinFacts{
			step: hasRecord, hasClientID: true, now: now, seat: nodeRunning, balanced: true, hasSuccessor: true, servedAt: now.Add(-time.Second),
			presence: replica.Presence{Seat: nodeB, Connected: true, Resumes: true, Since: now.Add(-time.Minute).UnixMilli()},
		}
		for _, change := range c.changes {
			change(&f)
		}

		if got := decide(f); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestLiveness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := wire(Options{Self: roomrecord.NodeOf("a", 1), Members: membership.NewRegistry(0)})
		n.members.byName["b"] = &member{node: nodeB, heardAt: time.Now().Add(-admit.LongestPause)}
		n.members.byName["c"] = &member{node: nodeC, heardAt: time.Now().Add(-sessionWait)}

		for node, want := range map[replica.Node]liveness{
			n.opts.Self:               thisNode,
			nodeB:                     nodeRunning,
			nodeC:                     nodeSilent,
			roomrecord.NodeOf("b", 2): nodeSilent,
			roomrecord.NodeOf("d", 1): nodeGone,
			"":                        nodeGone,
		} {
			if got := n.signaling.livenessOf(node); got != want {
				t.Errorf("%q: %v, want %v", node, got, want)
			}
		}
	})
}
