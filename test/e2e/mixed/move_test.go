package mixed

// Planned moves of calls between nodes, and crashes of media nodes, with clients that resume.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/nonces"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const removedWithTrack = " track_removed peer_disconnected peer_deleted"

// rounds is how often a test repeats its fault.
func rounds(short, long int) int {
	if os.Getenv("FJORD_SOAK") != "" {
		return long
	}
	return short
}

// pair is a call in which a publishes audio and b video.
type pair struct {
	*spanlab.Cluster
	audience
	t        *testing.T
	room     string
	a, b     *spanlab.ResumingPeer
	messages int
	wire     nonces.Watcher
}

// newPair makes the room. Its owner is the first of the nodes.
func newPair(t *testing.T, c *spanlab.Cluster) (p *pair, owner, second, third *spanlab.Node) {
	p = &pair{Cluster: c, audience: newAudience(t, c), t: t}
	p.room, owner, second, third = c.Room(p.config())
	return p, owner, second, third
}

// join also checks, until the test ends, that no SRTP index reaches these clients in two packets.
func (p *pair) join(atA, atB *spanlab.Node) {
	p.t.Helper()
	watched := call.Watching(p.t, p.Clients, p.wire.Watch)
	p.t.Cleanup(func() { p.wire.Check(p.t, 2) })
	p.a = p.ConnectResuming(p.Addresses(atA), p.account(atA), watched, spanlab.Audio("a"))
	p.b = p.ConnectResuming(p.Addresses(atB), p.account(atB), watched, camera("b"))
	p.flows()
}

func (p *pair) flows() {
	p.t.Helper()
	p.a.Sees("b")
	p.b.Sees("a")
}

func (p *pair) path(of *spanlab.ResumingPeer) string {
	return "/room/" + p.room + "/peer/" + of.Peer.ID
}

// account is that of a new peer that may send messages.
func (p *pair) account(at *spanlab.Node) (a spanlab.Account) {
	at.Request(http.MethodPost, "/room/"+p.room+"/peer", `{"type":"webrtc","options":{"permissions":{"sendMessages":true}}}`, &a)
	return a
}

// talk has each peer send the next number to the other.
func (p *pair) talk() {
	p.messages++
	for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
		if err := peer.Client().Say("sendMessage", false, map[string]any{"message": p.messages}); err != nil {
			p.t.Fatal(err)
		}
	}
}

// heardOnce checks that both peers have each message from the first on, once.
func (p *pair) heardOnce(first int) {
	p.t.Helper()
	p.talk()
	var want []int
	for i := first; i <= p.messages; i++ {
		want = append(want, i)
	}
	for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
		testkit.Within(p.t, spanlab.Limit, "the last message arrives", func() bool { return slices.Contains(peer.Messages(), p.messages) })
		got := slices.DeleteFunc(peer.Messages(), func(i int) bool { return i < first })
		if slices.Sort(got); !slices.Equal(got, want) {
			p.t.Errorf("messages %v, want %d to %d", got, first, p.messages)
		}
	}
}

func (p *pair) joins() int { return p.a.History().Joins + p.b.History().Joins }

// mediaNodeName is empty while the peer has none, or the room is being taken over.
func (p *pair) mediaNodeName(asked *spanlab.Node, of *spanlab.ResumingPeer) string {
	var room struct {
		Data struct{ Peers []struct{ ID, Node string } }
	}
	_, body, _ := asked.Do(http.MethodGet, "/room/"+p.room, "")
	_ = json.Unmarshal([]byte(body), &room)
	for _, peer := range room.Data.Peers {
		if peer.ID == of.Peer.ID {
			return peer.Node
		}
	}
	return ""
}

// mediaNode waits until the peer has one other than except, which may be nil.
func (p *pair) mediaNode(asked *spanlab.Node, of *spanlab.ResumingPeer, except *spanlab.Node) *spanlab.Node {
	p.t.Helper()
	at := -1
	testkit.Within(p.t, spanlab.Limit, "the peer has its media node", func() bool {
		name := p.mediaNodeName(asked, of)
		at = slices.IndexFunc(p.Nodes, func(n *spanlab.Node) bool { return n.Name == name && n != except })
		return at >= 0 && of.History().Address != ""
	})
	return p.Nodes[at]
}

// endsUnnoticed is endsUnreported for clients that have not seen each other leave either.
func (p *pair) endsUnnoticed(listeners ...*spanlab.Node) {
	p.t.Helper()
	for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
		if c := peer.Client(); c.Count("endpointRemoved")+c.Count("tracksRemoved") > 0 {
			p.t.Errorf("a client has seen the other leave: %s", c.Events())
		}
	}
	p.endsUnreported(listeners...)
}

// endsUnreported removes both peers. Nothing may have been reported about them since they joined.
func (p *pair) endsUnreported(listeners ...*spanlab.Node) {
	p.t.Helper()
	for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
		asked := p.Nodes[slices.IndexFunc(p.Nodes, func(n *spanlab.Node) bool { return !n.Exited() })]
		eventually(p.t, asked, http.MethodDelete, p.path(peer), "")
		p.heard(p.t, p.room, peer.Peer.ID, cameIn+removedWithTrack, listeners...)
	}
}

// neverRejoined fails the test if a client has joined again instead of resuming.
func (p *pair) neverRejoined() {
	p.t.Helper()
	if p.joins() > 2 {
		p.t.Fatal("a client has joined again instead of resuming")
	}
}

func reaches(t *testing.T, pause *sfupeer.Pause) {
	t.Helper()
	testkit.Within(t, spanlab.Limit, "the client reaches the step", pause.Reached)
}

func TestRestartsMoveTheCall(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, owner, second, _ := newPair(t, spanlab.Start(t, oneRegion()))
		p.StartBalancer(owner)
		throughTURN := func(o *sfupeer.Options) { o.Relay = true }
		p.a = p.ConnectResuming([]string{spanlab.Balancer}, p.account(owner), throughTURN, spanlab.Audio("a"))
		p.b = p.ConnectResuming(p.Addresses(second), p.account(owner), nil, camera("b"))
		p.flows()
		listeners := slices.Clone(p.Nodes)
		for range rounds(4, 12) {
			stops := p.mediaNode(owner, p.a, nil)
			other := p.Nodes[(slices.Index(p.Nodes, stops)+1)%len(p.Nodes)]
			listeners = slices.DeleteFunc(listeners, func(n *spanlab.Node) bool { return n == stops })
			first := p.messages + 1
			stops.Signal(t, syscall.SIGTERM)
			testkit.Within(t, 3*spanlab.Limit, "the node exits", func() bool {
				p.talk()
				status, body, _ := other.Do(http.MethodGet, "/room/"+p.room, "")
				if status == http.StatusOK && (!containsAll(body, `{"id":"a"`, `{"id":"b"`) || strings.Contains(body, "disconnected")) {
					t.Fatalf("during the move: %s", body)
				}
				return stops.Exited()
			})
			p.mediaNode(other, p.a, stops)
			p.mediaNode(other, p.b, stops)
			p.flows()
			p.neverRejoined()
			p.heardOnce(first)
			stops.Start()
			p.WaitTrunks(spanlab.Limit)
		}
		p.endsUnnoticed(listeners...)
	})
}

// There are more peers than a node moves at a time. TestBenchMoves judges the time.
func TestManyPeersLeaveANode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		crowd := c.AddCrowd(c.Nodes[0], rounds(40, 500))
		defer crowd.Close()
		crowd.Move()
		c.Nodes[0].Terminate()
		crowd.AllReceive()
		mean, most := crowd.KeyFrameRequests()
		if crowd.Rejoins() > 0 || mean > 1 {
			t.Errorf("%d peers have joined again; keyframe requests per track: mean %.2f, most %d", crowd.Rejoins(), mean, most)
		}
	})
}

func TestStopOfANodeWithOnlyTheWebsocket(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, owner, signaling, third := newPair(t, spanlab.Start(t, oneRegion()))
		p.join(signaling, owner)
		away := p.a.PauseAt(sfupeer.Dial)
		p.talk()
		signaling.Signal(t, syscall.SIGTERM)
		reaches(t, away)
		p.talk()
		p.b.Sees("a")
		away.Release()
		signaling.WaitExit(t, 3*spanlab.Limit)
		at := p.mediaNode(third, p.a, nil)
		p.flows()
		p.neverRejoined()
		if p.heardOnce(1); at != owner {
			t.Errorf("the media have moved to %s", at.Name)
		}
		p.endsUnnoticed(owner, third)
	})
}

// As in the README's cluster, the clients know one address. One of them is too busy to move.
func TestUnmovedClientLearnsAnotherAddress(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, owner, _, _ := newPair(t, spanlab.Start(t, map[string]string{"FJ_REGION": "", "FJ_PEER_HOST": ""}))
		p.a = p.ConnectResuming([]string{owner.Address}, p.account(owner), nil, sparseAudio("a"))
		p.b = p.ConnectResuming([]string{owner.Address}, p.account(owner), nil, sparseAudio("b"))
		p.flows()
		busy := p.a.PauseAt("offerData")
		owner.Terminate()
		busy.Release()
		testkit.Within(t, spanlab.Limit, "the client joins again", func() bool { return p.a.History().Joins > 1 })
		p.flows()
	})
}

// Without a balancer, the close reason names the next node.
func TestDrainShowsItsMoves(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, owner, second, third := newPair(t, spanlab.Start(t, map[string]string{"FJ_REGION": "", "FJ_PEER_HOST": ""}))
		p.a = p.ConnectResuming([]string{owner.Address}, p.account(owner), nil, sparseAudio("a"))
		p.b = p.ConnectResuming([]string{owner.Address}, p.account(owner), nil, sparseAudio("b"))
		p.flows()
		if moves := second.MovesOf(owner); moves != nil {
			t.Errorf("before the drain: %+v", moves)
		}
		shows := func(moved, left int) {
			t.Helper()
			testkit.Within(t, spanlab.Limit, fmt.Sprintf("%d moved, %d left", moved, left), func() bool {
				m := second.MovesOf(owner)
				return m != nil && m.Moved == moved && m.Left == left && m.Failed > 0 &&
					owner.Metric(`fjord_moves_total{result="moved"}`) == float64(moved) && owner.Metric(`fjord_moves_total{result="failed"}`) > 0
			})
		}
		slow := p.b.PauseAt("offerData")
		owner.BeginMoves()
		owner.WaitLog(t, 4*spanlab.Limit, "the client has not sent its offer in time")
		shows(1, 1)
		p.flows()
		slow.Release()
		shows(2, 0)
		for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
			target := p.mediaNode(third, peer, owner)
			if h := peer.History(); h.Joins != 1 || !slices.Contains(h.Closes, "1012 Moved, connect to "+target.Address) {
				t.Errorf("want a move to %s: %+v", target.Name, h)
			}
		}
		p.flows()
		p.endsUnnoticed(p.Nodes...)
	})
}

// The steps of a move at which a client can be held: the target is prepared, has the keys, has taken over.
func moveSteps() []string { return []string{"offerData", "sdpAnswer", sfupeer.Dial} }

// targetOf is the node that a peer is moving to, and the third one.
func (p *pair) targetOf(peer *spanlab.ResumingPeer, source *spanlab.Node) (target, remaining *spanlab.Node) {
	others := slices.DeleteFunc(slices.Clone(p.Nodes), func(n *spanlab.Node) bool { return n == source })
	if peer.History().MediaIP == others[1].Host.Addr() {
		return others[1], others[0]
	}
	return others[0], others[1]
}

func (p *pair) reachNode(asked, want *spanlab.Node) {
	p.t.Helper()
	for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
		testkit.Within(p.t, spanlab.Limit, "the peer gets to "+want.Name, func() bool { return p.mediaNodeName(asked, peer) == want.Name })
	}
	p.flows()
}

func TestTargetIsKilledDuringAMove(t *testing.T) {
	for _, step := range moveSteps() {
		simlab.Subtest(t, step, func(t *testing.T) {
			p, _, source, _ := newPair(t, spanlab.Start(t, nil))
			p.join(source, source)
			for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
				p.heard(t, p.room, peer.Peer.ID, cameIn)
			}
			pause := p.a.PauseAt(step)
			source.BeginMoves()
			reaches(t, pause)
			target, remaining := p.targetOf(p.a, source)
			target.Kill(t)
			pause.Release()
			p.reachNode(source, remaining)
			p.endsUnnoticed(source, remaining)
		})
	}
}

// A target that gets SIGTERM finishes the arrival, and moves the peer on. Both moves fit into the five seconds of a stop.
func TestTargetStopsDuringAMove(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, _, source, _ := newPair(t, spanlab.Start(t, nil))
		p.join(source, source)
		a, b := p.a.PauseAt("sdpAnswer"), p.b.PauseAt("sdpAnswer")
		source.BeginMoves()
		reaches(t, a)
		reaches(t, b)
		target, remaining := p.targetOf(p.a, source)
		target.Signal(t, syscall.SIGTERM)
		testkit.Within(t, spanlab.Limit, "the target drains", func() bool { return !target.Ready() })
		a.Release()
		b.Release()
		target.WaitExit(t, 3*spanlab.Limit)
		p.reachNode(source, remaining)
		if p.neverRejoined(); source.Metric(`fjord_moves_total{result="failed"}`) > 0 {
			t.Fatal("a move has failed")
		}
		p.endsUnnoticed(source, remaining)
	})
}

func TestKilledMediaNodeReportsNoDisconnect(t *testing.T) {
	simlab.Subtest(t, "with the websocket", func(t *testing.T) {
		p, owner, killed, third := newPair(t, spanlab.Start(t, nil))
		p.join(killed, owner)
		killed.Kill(t)
		p.mediaNode(owner, p.a, killed)
		p.flows()
		p.endsUnnoticed(owner, third)
	})
	simlab.Subtest(t, "the owner", func(t *testing.T) {
		p, killed, second, third := newPair(t, spanlab.Start(t, oneRegion()))
		p.join(killed, second)
		for _, peer := range []*spanlab.ResumingPeer{p.a, p.b} {
			p.heard(t, p.room, peer.Peer.ID, cameIn, second, third)
		}
		killed.Kill(t)
		p.mediaNode(third, p.a, killed)
		p.mediaNode(third, p.b, killed)
		p.flows()
		p.endsUnnoticed(second, third)
	})
}

func TestBrokenRelayLinkReportsNoDisconnect(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, owner, second, third := newPair(t, spanlab.Start(t, nil))
		p.a, p.b = p.JoinResuming(second, p.room, spanlab.Audio("a")), p.JoinResuming(third, p.room, spanlab.Audio("b"))
		p.flows()
		second.DropUDP(third)
		testkit.Deadline(t, 5*time.Second, "the peers are on nodes that reach each other", func() bool {
			a, b := p.mediaNodeName(owner, p.a), p.mediaNodeName(owner, p.b)
			return a != "" && b != "" && (a != second.Name || b != third.Name)
		})
		p.flows()
		p.endsUnnoticed(p.Nodes...)
	})
}

// Each of three peers is held at a step of its move or resume, while it is removed, is muted, or
// loses a permission.
func TestModerationDuringAMove(t *testing.T) {
	for _, step := range append(moveSteps(), "resume") {
		simlab.Subtest(t, step, func(t *testing.T) {
			c := spanlab.Start(t, nil)
			room, owner, source, third := c.Room("")
			removed, muted := c.JoinResuming(source, room, spanlab.Audio("removed")), c.JoinResuming(source, room, spanlab.Audio("muted"))
			restricted, witness := c.JoinResuming(source, room, spanlab.Audio("revoked"), camera("kept")), c.JoinResuming(owner, room, spanlab.Audio("witness"))
			witness.Sees("removed", "muted", "revoked", "kept")
			var pauses []*sfupeer.Pause
			for _, p := range []*spanlab.ResumingPeer{removed, muted, restricted} {
				if p.Sees("witness"); step == "resume" {
					pauses = append(pauses, p.PauseAt(sfupeer.Dial))
					p.Reset()
				} else {
					pauses = append(pauses, p.PauseAt(step))
				}
			}
			if step != "resume" {
				source.BeginMoves()
			}
			for _, pause := range pauses {
				reaches(t, pause)
			}
			peers := "/room/" + room + "/peer/"
			for _, r := range [][3]string{
				{http.MethodDelete, peers + removed.Peer.ID},
				{http.MethodPatch, peers + muted.Peer.ID + "/track/muted", `{"muted":true}`},
				{http.MethodPatch, peers + restricted.Peer.ID, `{"permissions":{"publishAudio":false,"subscribe":false}}`},
			} {
				if status := eventually(t, third, r[0], r[1], r[2]); status >= http.StatusBadRequest && r[0] != http.MethodDelete {
					t.Fatalf("%s: %d", r, status)
				}
			}
			for _, pause := range pauses {
				pause.Release()
			}
			testkit.Within(t, spanlab.Limit, "the removed client gives up, and the others are back", func() bool {
				nodes := owner.Seats(room)
				back := func(p *spanlab.ResumingPeer) bool {
					return p.History().Address != "" && (step == "resume" || nodes[p.Peer.ID] != source.Name && p.History().Address != source.Address)
				}
				return removed.History().Ended != "" && len(nodes) == 3 && back(muted) && back(restricted)
			})
			muted.Sees("witness")
			witness.Sees("kept")
			stopped := func(at *spanlab.ResumingPeer, track, reference string, of *spanlab.ResumingPeer) bool {
				return of.Client().Received(reference).Last.Sub(at.Client().Received(track).Last) > time.Second
			}
			testkit.Within(t, spanlab.Limit, "only the permitted tracks flow", func() bool {
				return stopped(witness, "removed", "kept", witness) && stopped(witness, "muted", "kept", witness) &&
					stopped(witness, "revoked", "kept", witness) && stopped(restricted, "witness", "witness", muted) && len(witness.Client().Tracks()) == 2
			})
			testkit.Within(t, spanlab.Limit, "REST agrees", func() bool {
				_, body, _ := third.Do(http.MethodGet, "/room/"+room, "")
				return containsAll(body, `"mutedBy":"server"`, `"publishAudio":false`) && !contains(body, `"revoked"`, `"removed"`)
			})
			eventually(t, third, http.MethodPatch, peers+muted.Peer.ID+"/track/muted", `{"muted":false}`)
			witness.Sees("muted")
		})
	}
}

// No other node takes the client, so it returns while its node waits for the confirmation of the handover.
func TestJoinAtTheEndOfADrainIsNoFinalClose(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c, a, b := startPair(t, "spanning")
		a.Host.Simulated.SetLink(b.Host.Simulated, netem.Shape{Delay: 250})
		b.Request(http.MethodPost, "/drain", `{"stay":true}`, nil)
		time.Sleep(time.Second)
		peer := c.ConnectResuming([]string{a.Address}, a.AddPeer(a.MustPostRoom(t, twinConfig).ID), nil)
		a.Request(http.MethodPost, "/drain", `{"stay":true,"timeout":1}`, nil)
		a.WaitLog(t, spanlab.Limit, "Drained")
		a.Request(http.MethodDelete, "/drain", "", nil)
		time.Sleep(2 * time.Second)
		if h := peer.History(); h.Ended != "" || h.Address == "" {
			t.Errorf("the client has not returned: %+v", h)
		}
	})
}

// A node is ready before its trunk is up, and a rolling restart waits only for that.
func TestStopWaitsForTheTrunkOfARestartedNode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		p, stops, restarts, third := newPair(t, spanlab.Start(t, oneRegion()))
		third.Terminate()
		restarts.Terminate()
		p.join(stops, stops)
		for range 2 {
			restarts.Start()
			testkit.Within(t, spanlab.Limit, "the restarted node is ready", func() bool { return restarts.Status(http.MethodGet, "/readyz", "") == http.StatusOK })
			stops.Terminate()
			p.mediaNode(restarts, p.a, stops)
			p.mediaNode(restarts, p.b, stops)
			p.flows()
			p.neverRejoined()
			stops, restarts = restarts, stops
		}
	})
}
