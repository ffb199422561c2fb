//go:build e2e

package mixed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A node of release 915440e2 reads the tokens of guests, and gets neither a second peer for a guest
// nor an expired token, which it would not check.
//
//fjord:soak needs a release before the previous one
func TestAdmissionBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "915440e2")
	if !found {
		t.Log("this clone lacks commit 915440e2, so both nodes run the current version")
	}
	for _, routing := range []string{"transparent", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			t.Parallel()
			c := spanlab.New(t)
			for _, binary := range []string{"", release} {
				n := c.AddNode(map[string]string{"FJ_JOIN_KEY": testkit.JoinKey, "FJ_ROOM_ROUTING": routing, "FJ_PEER_HOST": ""})
				delete(n.Env, "FJ_REGION")
				n.Binary = binary
				n.Start()
			}
			awaitSigning(t, c, routing)
			rooms := map[*spanlab.Node]admissionLab{}
			testkit.Within(t, spanlab.Limit, "each node has a room", func() bool {
				l := newAdmissionLab(t, c, `{}`)
				rooms[l.owner] = l
				return len(rooms) == 2
			})
			for _, l := range rooms {
				errs := l.arrive(4, 0)
				if len(errs) > 0 {
					t.Fatal(errs)
				}
				var guest spanlab.Account
				c.Nodes[0].Request(http.MethodPost, "/call/join", l.invite(), &guest)
				l.enters(c.Nodes[0], guest.Token, "")
				l.owner.Request(http.MethodPost, "/room/"+l.room+"/peer", `{"type":"webrtc","identity":"ana"}`, nil)
				for _, subject := range []string{"ana", "ben"} {
					l.refuses(l.sign(subject, claims{"exp": time.Now().Unix() - 1}), "", "expired token")
				}
				l.shows(`"status"`, 6)
			}
		})
	}
}

// A node of release 1528153 lists a room with an agent, and its peers talk to that agent.
//
//fjord:soak needs a release before the previous one
func TestAgentBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "1528153")
	if !found {
		t.Log("this clone lacks commit 1528153, so both nodes run the current version")
	}
	c := spanlab.New(t)
	for _, binary := range []string{"", release} {
		n := c.AddNode(nil)
		n.Binary = binary
		n.Start()
	}
	c.WaitTrunks(agentlab.Limit)
	current, older, rooms := c.Nodes[0], c.Nodes[1], map[*spanlab.Node]string{}
	testkit.Within(t, agentlab.Limit, "each node has a room", func() bool {
		room, owner, _, _ := c.Room("")
		rooms[owner] = room
		return len(rooms) == 2
	})
	room := rooms[current]
	id, token := agentlab.Add(t, current.Fjord, room, `{}`)
	ana := joinAndListen(t, c, older, current.AddPeer(room), agentlab.Microphone(t, "mic", 300))
	bot := agentlab.Connect(t, current.Fjord, token)
	bot.Speak("voice", 800)
	bot.Hears(t, ana.Account.Peer.ID, 300)
	ana.Hears(t, "voice", 800)
	roomShows(t, older, room, id, `"id":"voice"`)
	testkit.Within(t, agentlab.Limit, "the older node lists the agent", func() bool {
		_, body, _ := older.Do(http.MethodGet, "/room", "")
		return strings.Contains(body, id)
	})
	for room, body := range map[string]string{rooms[older]: `{"type":"agent"}`, room: `{"type":"webrtc","options":{"subscribeMode":"manual"}}`} {
		testkit.Within(t, agentlab.Limit, body+" gets 501", func() bool {
			return !found || current.Status(http.MethodPost, "/room/"+room+"/peer", body) == http.StatusNotImplemented
		})
	}
}

// The reason crosses from the signaling node to the media node. A node of release 1528153 keeps
// serving, and is named in the report.
//
//fjord:soak needs a release before the previous one
func TestCallReportsBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "1528153")
	if !found {
		t.Log("this clone lacks commit 1528153, so all nodes run the current version")
	}
	c := startReporting(t, "spanning", []string{"", "", release}, func(env map[string]string) { delete(env, "FJ_REGION") })
	media, signaling, older := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	var room string
	testkit.Within(t, spanlab.Limit, "the first node owns a room", func() bool {
		var owner *spanlab.Node
		room, owner, _, _ = c.Room("")
		return owner == media
	})
	ears := listen(t, older.Fjord)
	for via, want := range map[*spanlab.Node]string{signaling: "left", older: map[bool]string{true: "unknown", false: "left"}[found]} {
		a := media.AddPeer(room)
		testkit.Within(t, 3*spanlab.Limit, "a leave through "+via.Name+" is reported as "+want, func() bool {
			_ = signalingOnly(t, via, a).Close(websocket.StatusNormalClosure, "")
			text, _ := json.Marshal(reportAt(signaling, room))
			return slices.ContainsFunc(strings.Split(string(text), `"peerId"`), func(connection string) bool {
				return containsAll(connection, a.Peer.ID, `"node":"`+media.Name, `"reason":"`+want)
			})
		})
		testkit.Within(t, spanlab.Limit, "the older node notifies", func() bool { return ears.reportsAll("peerDisconnected", a.Peer.ID) })
	}
	testkit.Within(t, spanlab.Limit, "the report names the older node", func() bool {
		return !found || slices.Contains(reportAt(media, room).MissingNodes, callreport.MissingNode{Node: older.Name, Code: "unsupported", Reason: "the node's release has no call reports"})
	})
}

// A node of release 1528153 keeps its notifications, and its rooms refuse identities with the cause.
//
//fjord:soak needs a release before the previous one
func TestIdentitiesBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "1528153")
	if !found {
		t.Log("this clone lacks commit 1528153, so both nodes run the current version")
	}
	c := spanlab.New(t)
	for _, binary := range []string{"", release} {
		n := c.AddNode(map[string]string{"FJ_ROOM_ROUTING": "transparent"})
		delete(n.Env, "FJ_PEER_HOST")
		delete(n.Env, "FJ_REGION")
		if n.Binary = binary; binary == "" {
			n.Env["FJ_JOIN_KEY"] = testkit.JoinKey
		}
		n.Start()
	}
	current, older, rooms := c.Nodes[0], c.Nodes[1], map[*spanlab.Node]string{}
	ears := listen(t, older.Fjord)
	testkit.Within(t, spanlab.Limit, "each node has a room", func() bool {
		room, owner, _, _ := c.Room("")
		rooms[owner] = room
		return len(rooms) == 2 && ears.reportsAll("roomCreated", rooms[current])
	})
	c.Rejoin(current, signed(rooms[current], "ana", nil))
	testkit.Within(t, spanlab.Limit, "the older node notifies", func() bool { return ears.reportsAll("peerConnected", rooms[current]) })
	if status := current.Status(http.MethodPost, "/room/"+rooms[older]+"/peer", `{"type":"webrtc","identity":"ana"}`); found && status != http.StatusNotImplemented {
		t.Errorf("an identity in the older node's room: %d", status)
	}
}

// The first node runs release 1528153.
//
//fjord:soak needs a release before the previous one
func TestMovesBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "1528153")
	start := func(t *testing.T, env map[string]string, owner int) *pair {
		c := spanlab.New(t)
		c.AddNode(env).Binary = release
		c.Nodes[0].Start()
		c.StartNodes(2, env)
		p := &pair{Cluster: c, audience: newAudience(t, c), t: t}
		testkit.Within(t, spanlab.Limit, "a room has the wanted owner", func() bool {
			room, at, _, _ := c.Room(p.config())
			p.room = room
			return at == c.Nodes[owner]
		})
		if !found {
			t.Log("this clone lacks commit 1528153, so a draining node stands in for it")
		}
		return p
	}
	moves := func(p *pair) {
		old, source, target := p.Nodes[0], p.Nodes[1], p.Nodes[2]
		if !found {
			old.Request(http.MethodPost, "/drain", `{"stay":true}`, nil)
		}
		source.BeginMoves()
		at := p.mediaNode(target, p.a, source)
		p.flows()
		p.neverRejoined()
		if at != target {
			p.t.Fatalf("the peer has moved to %s", at.Name)
		}
		source.Terminate()
		p.flows()
		target.BeginMoves()
		testkit.During(p.t, time.Second, "no move to the older node is tried", func() bool { return target.Metric("fjord_moves_total") == 0 })
		target.Request(http.MethodDelete, "/drain", "", nil)
		p.flows()
		p.neverRejoined()
		if p.b.History().Address == old.Address { // its node shows its own clients a leave and a join
			p.endsUnreported(old, target)
		} else {
			p.endsUnnoticed(old, target)
		}
	}
	t.Run("owner", func(t *testing.T) {
		t.Parallel()
		p := start(t, nil, 0)
		p.join(p.Nodes[1], p.Nodes[0])
		moves(p)
	})
	t.Run("signaling node", func(t *testing.T) {
		t.Parallel()
		p := start(t, oneRegion(), 1)
		p.join(p.Nodes[0], p.Nodes[2])
		moves(p)
	})
}

// Three nodes of a release are upgraded one by one, and rolled back, during a call.
func TestRollingUpgradeOfSpanningNodes(t *testing.T) {
	t.Parallel()
	for _, commit := range testkit.ReleasesSince("1528153") { // the first release has no spanning rooms
		realSubtest(t, commit, func(t *testing.T) { upgradeAndRollBack(t, commit) })
	}
}

func upgradeAndRollBack(t *testing.T, commit string) {
	t.Helper()
	release, found := testkit.ReleaseBinary(t, commit)
	if !found {
		t.Log("this clone lacks the commit, so the nodes restart with the current version")
	}
	c := spanlab.New(t)
	for range 3 {
		c.AddNode(map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir()}).Binary = release
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitTrunks(spanlab.Limit)
	ears := newAudience(t, c)
	room, _, _, _ := c.Room(ears.config())
	deleted, _, _, _ := c.Room("")
	for _, id := range []string{room, deleted} { // they are persistent in the releases that store rooms
		c.Nodes[0].Request(http.MethodPost, "/room/"+id+"/invitation", "", nil)
	}
	call := startCall(t, c, room, 3)
	restricted := c.Nodes[0].AddPeer(room)
	var removed []spanlab.Account
	for i, n := range slices.Concat(c.Nodes, c.Nodes) {
		call.avoid(n, true)
		n.Terminate()
		if n.Binary = ""; i >= len(c.Nodes) {
			n.Binary = release
			goBack(t, n)
		}
		n.Start()
		c.WaitTrunks(spanlab.Limit)
		call.avoid(n, false)
		call.isWhole()

		next := c.Nodes[(i+1)%len(c.Nodes)]
		if i == len(c.Nodes)-1 { // all copies for the way back have it
			next.Request(http.MethodDelete, "/room/"+deleted, "", nil)
		} else if status := n.Status(http.MethodGet, "/room/"+deleted, ""); (status == http.StatusOK) != (i < len(c.Nodes)) {
			t.Fatalf("after restart %d, the room that is deleted before the rollback gets %d", i, status)
		}
		removed = append(removed, n.AddPeer(room))
		next.Request(http.MethodDelete, "/room/"+room+"/peer/"+removed[i].Peer.ID, "", nil)
		n.Request(http.MethodPatch, "/room/"+room+"/peer/"+restricted.Peer.ID, fmt.Sprintf(`{"permissions":{"publishAudio":false,"sendMessages":%t}}`, i%2 == 0), nil)
		_, body, _ := next.Do(http.MethodGet, "/room/"+room, "")
		if !containsAll(body, `"publishAudio":false`, fmt.Sprintf(`"sendMessages":%t`, i%2 == 0)) || strings.Count(body, `"type":"webrtc"`) != 4 {
			t.Fatalf("after restart %d: %s", i, body)
		}
	}
	refusedWith(t, c, c.Nodes[2], removed[2], "peer not found")
	ears.heard(t, room, "room_", "room_created")
}

// A node of release 1528153 that joins during a webinar never carries a hidden viewer.
//
//fjord:soak needs a release before the previous one
func TestHiddenViewerBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "1528153")
	if !found {
		t.Log("this clone lacks commit 1528153, so both nodes run the current version")
	}
	c := spanlab.New(t)
	current, older := c.AddNode(nil), c.AddNode(nil)
	current.Start()
	const room = "webinar"
	testkit.Within(t, spanlab.Limit, "the room exists", func() bool {
		current.Status(http.MethodPost, "/room", `{"roomId":"webinar"}`)
		return current.Status(http.MethodGet, "/room/"+room, "") == http.StatusOK
	})
	const request = `{"type":"webrtc","hidden":true}`
	var account spanlab.Account
	current.Request(http.MethodPost, "/room/"+room+"/peer", request, &account)
	older.Binary = release
	older.Start()
	c.WaitTrunks(spanlab.Limit)
	host := c.Rejoin(older, current.AddPeer(room), camera("slides"))
	if found {
		if _, err := c.Connect(older.Address, account, nil); err == nil || !strings.Contains(err.Error(), "invalid token") {
			t.Errorf("at the older node: %v", err)
		}
		testkit.Within(t, spanlab.Limit, "another viewer gets 501", func() bool {
			return current.Status(http.MethodPost, "/room/"+room+"/peer", request) == http.StatusNotImplemented
		})
	}
	viewer := c.Rejoin(current, account)
	viewer.Sees("slides")
	decodes(t, viewer, "slides")
	knowsNoViewer(t, c, current, room, host, account.Peer.ID)
}

// Release 915440e2 does not record how a peer signals, and drops that field from rooms that it owns.
//
//fjord:soak needs a release before the previous one
func TestWHIPBesideAnOlderNode(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, "915440e2")
	if !found {
		t.Log("this clone lacks commit 915440e2, so both nodes run the current version")
	}
	c := spanlab.New(t)
	for _, binary := range []string{"", release} {
		n := c.AddNode(nil)
		n.Binary = binary
		n.Start()
	}
	awaitSigning(t, c, "spanning")
	current, older := c.Nodes[0], c.Nodes[1]
	for _, owner := range c.Nodes {
		newRoom := func() (l admissionLab, token string) {
			testkit.Within(t, spanlab.Limit, owner.Name+" owns a new room", func() bool {
				created := owner.MustPostRoom(t, `{}`)
				l = admissionLab{Cluster: c, t: t, room: created.ID, owner: owner, entry: current}
				return created.Address == owner.Address
			})
			return l, owner.AddPeer(l.room).Token
		}

		l, token := newRoom()
		for _, n := range []*spanlab.Node{older, current, older} {
			l.offers(n, token, http.StatusCreated)
			l.awaitOnlyPeer(n, whipMetadata)
		}

		l, token = newRoom()
		l.enters(older, token, "")
		l.awaitOnlyPeer(older, `{}`)
		l.offers(current, token, http.StatusConflict)
	}
}

func realSubtest(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		test(t)
	})
}
