package mixed

// Spanning rooms during network partitions that are partial, one-way, short or long.

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// eventually retries a request that gets 503 while nodes notice a fault.
func eventually(t *testing.T, n *spanlab.Node, method, path, body string) (status int) {
	t.Helper()
	testkit.Within(t, spanlab.Limit, method+" "+path, func() bool {
		status = n.Status(method, path, body)
		return status != 0 && status != http.StatusServiceUnavailable
	})
	return status
}

// reconnect retries as a client does, which gives up after any refusal with code 1000.
func reconnect(t *testing.T, c *spanlab.Cluster, at *spanlab.Node, a spanlab.Account, sources ...*sfupeer.Source) (p *spanlab.Peer) {
	t.Helper()
	testkit.Within(t, spanlab.Limit, "the client connects", func() bool {
		var err error
		if p, err = c.Connect(at.Address, a, nil, sources...); err != nil && strings.Contains(err.Error(), "closed with 1000") {
			t.Fatal(err)
		}
		return err == nil
	})
	return p
}

// The nodes that made the deletions restart meanwhile, and the absence outlasts a tombstone's minute.
func TestDeletionsOutlastAnAbsence(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, map[string]string{"FJ_DIST_NET_TICKTIME": "8"})
		room, owner, second, away := c.Room("")
		doomed := []string{owner.MustPostRoom(t, "").ID, owner.MustPostRoom(t, "").ID, owner.MustPostRoom(t, "").ID}
		removed := c.Join(away, room)
		c.Split(away)
		testkit.Within(t, spanlab.Limit, "its connections are down", func() bool { return owner.NodesInCluster() == 2 && second.NodesInCluster() == 2 })
		eventually(t, owner, http.MethodDelete, "/room/"+room+"/peer/"+removed.Peer.ID, "")
		for _, id := range doomed {
			eventually(t, second, http.MethodDelete, "/room/"+id, "")
		}
		for _, n := range []*spanlab.Node{owner, second} {
			n.Terminate()
			n.Start()
			testkit.Within(t, spanlab.Limit, "it has the room", func() bool { return n.Ready() && n.Status(http.MethodGet, "/room/"+room, "") == http.StatusOK })
		}
		time.Sleep(65 * time.Second)
		away.Host.Mend()
		c.WaitTrunks(4 * spanlab.Limit)
		removed.Closes("1000 Peer removed")
		for _, n := range c.Nodes {
			refusedWith(t, c, n, removed.Account, "peer not found")
			for _, id := range doomed {
				if status := eventually(t, n, http.MethodGet, "/room/"+id, ""); status != http.StatusNotFound {
					t.Errorf("a deleted room at %s: %d", n.Name, status)
				}
			}
		}
	})
}

func TestPartialPartitionConverges(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, owner, apart, bridge := c.Room(`{"maxPeers":7}`)
		a := c.Join(owner, room, camera("a"))
		c.Join(owner, room)
		b, doomed, leaver := c.Join(apart, room, camera("b")), c.Join(apart, room), c.Join(apart, room)
		for _, p := range []*spanlab.Peer{b, doomed, leaver} {
			p.Sees("a")
		}
		owner.Host.Cut(apart.Host)
		leaver.Leave()
		eventually(t, owner, http.MethodDelete, "/room/"+room+"/peer/"+doomed.Peer.ID, "")
		late := reconnect(t, c, apart, owner.AddPeer(room))
		testkit.Within(t, spanlab.Limit, "the removed peer is closed", func() bool { return !doomed.Open() })
		testkit.Within(t, spanlab.Limit, "the owner knows that a peer has left", func() bool { return owner.Seats(room)[leaver.Peer.ID] == "" })

		b.Closes(reconnectNow)
		for _, n := range c.Nodes {
			if _, list, err := n.Do(http.MethodGet, "/room", ""); strings.Count(list, `"id":"`+room+`"`) != 1 {
				t.Errorf("%s lists %s %v", n.Name, list, err)
			}
		}
		b = reconnect(t, c, apart, b.Account, camera("b2"))
		b.Sees("a")
		a.Sees("b2")
		decodes(t, a, "b2")
		if at := apart.Seats(room)[b.Peer.ID]; at != bridge.Name {
			t.Errorf("its media are on %s", at)
		}
		late.Leave()
		var adds sync.WaitGroup
		for i := range 8 {
			adds.Go(func() {
				[]*spanlab.Node{owner, apart}[i%2].Status(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
			})
		}
		if adds.Wait(); len(apart.Seats(room)) != 7 {
			t.Errorf("maxPeers is 7: %v", apart.Seats(room))
		}
	})
}

func TestCallLeavesABrokenRelayLink(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		ears := newAudience(t, c)
		room, owner, second, third := c.Room(ears.config())
		a, other, b := c.Join(second, room, camera("a")), c.Join(second, room), c.Join(owner, room, camera("b"))
		b.Sees("a")
		other.Sees("b")
		second.DropUDP(owner)
		b.Closes(reconnectNow) // the smaller half, although it is on the owner
		b = reconnect(t, c, owner, b.Account, camera("b2"))
		newcomer := c.Join(owner, room)
		b.Sees("a")
		a.Sees("b2")
		newcomer.Sees("a", "b2")
		decodes(t, other, "b2")
		ears.heard(t, room, b.Peer.ID, republished, third)
		ears.heard(t, room, a.Peer.ID, cameIn, third)
	})
}

// The node whose peer must move is in turn the one that sends in vain, and the one that receives nothing.
func TestCallLeavesAOneWayPartition(t *testing.T) {
	const promised, joining = 8 * time.Second, 1500 * time.Millisecond
	for _, rtt := range []float64{0, 250} {
		for from, to := range []int{1, 0} {
			t.Run(fmt.Sprintf("from node %d at %v ms", from+1, rtt), func(t *testing.T) {
				simlab.Simulate(t, func(t *testing.T) {
					c := spanlab.Start(t, nil)
					c.SetLinks(netem.Shape{Delay: rtt / 2})
					room, _, _, _ := c.Room("")
					call := startCall(t, c, room, 3)
					c.Nodes[from].CutOneWay(c.Nodes[to])
					time.Sleep(2 * time.Second) // until packets that were in flight prove nothing
					since := time.Now()
					limit := promised + joining + 2*time.Duration(rtt)*time.Millisecond
					testkit.Deadline(t, limit-2*time.Second, "all clients receive each other", func() bool { return call.missing(since) == "" })
					if log := c.Nodes[from].Log(); !strings.Contains(log, "trunk receives packets but gets no response to its own") {
						t.Errorf("the sending node does not name the cause:\n%s", log)
					}
				})
			})
		}
	}
}

func TestRevocationOutlastsAnotherChange(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, owner, second, third := c.Room("")
		speaker := c.Join(second, room, &sfupeer.Source{ID: "voice", Kind: "audio", Codec: "opus"}, camera("face"))
		hearer := c.Join(second, room)
		hearer.Sees("voice", "face")
		path := "/room/" + room + "/peer/" + speaker.Peer.ID
		c.Split(owner)
		third.Status(http.MethodPatch, path, `{"permissions":{"publishAudio":true}}`) // fails, and reaches the owner afterwards
		oneHome(t, spanlab.Limit, second, third)
		eventually(t, owner, http.MethodPatch, path, `{"permissions":{"publishAudio":false}}`)
		eventually(t, third, http.MethodPatch, path, `{"permissions":{"sendMessages":true}}`)
		owner.Host.Mend()
		c.WaitTrunks(spanlab.Limit)
		for _, n := range c.Nodes {
			testkit.Within(t, spanlab.Limit, "both changes hold", func() bool {
				_, body, _ := n.Do(http.MethodGet, "/room/"+room, "")
				return containsAll(body, `"publishAudio":false`, `"sendMessages":true`)
			})
		}
		testkit.Within(t, spanlab.Limit, "only the video is left", func() bool { return len(hearer.Tracks()) == 1 })
		hearer.Sees("face")
	})
}

// The whole call and a component are on the owner, and the websockets on the other nodes.
func TestShortOutageEndsNothing(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		resources := resourcesWithNoise(t)
		c := spanlab.Start(t, map[string]string{"FJ_REGION": "", "FJ_COMPONENTS_USED": "file", "FJ_RESOURCES_BASE_PATH": resources})
		ears := newAudience(t, c)
		room, owner, second, third := c.Room(ears.config())
		var file struct{ ID string }
		owner.Request(http.MethodPost, "/room/"+room+"/component", `{"type":"file","options":{"filePath":"noise.ogg"}}`, &file)
		a, b := c.Join(second, room, camera("a")), c.Join(third, room, camera("b"))
		a.Sees("b")
		b.Sees("a")
		c.Split(owner)
		oneHome(t, 4*time.Second, second, third)
		a.Closes(reconnectNow)
		a.Sees("b")
		if status, text, _ := second.Do(http.MethodDelete, "/room/"+room+"/component/"+file.ID, ""); status != http.StatusServiceUnavailable {
			t.Errorf("a request about the component: %d %s", status, text)
		}
		owner.Host.Mend()
		testkit.Within(t, spanlab.Limit, "the room is back on its owner", func() bool {
			return second.Metric("fishjam_rooms ")+third.Metric("fishjam_rooms ") == 0 && owner.Metric("fishjam_rooms ") == 1
		})
		if missing, _ := b.Missing("a"); missing > 0 {
			t.Errorf("%d packets are missing", missing)
		}
		c.WaitTrunks(spanlab.Limit)
		a = reconnect(t, c, second, a.Account, camera("a2"))
		reconnect(t, c, third, b.Account).Sees("a2")
		third.Request(http.MethodDelete, "/room/"+room+"/component/"+file.ID, "", nil)
		ears.heard(t, room, file.ID, "track_added track_removed", c.Nodes...)
		ears.heard(t, room, a.Peer.ID, republished, c.Nodes...)
	})
}

func TestUnconfirmedWritesFail(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, owner, second, third := c.Room("")
		confirmed, doomed := owner.AddPeer(room), owner.AddPeer(room)
		owner.DropData(second)
		owner.DropData(third)
		var writes sync.WaitGroup
		for _, w := range [][3]string{
			{http.MethodDelete, "/room/" + room + "/peer/" + doomed.Peer.ID},
			{http.MethodPost, "/room/" + room + "/peer", `{"type":"webrtc"}`},
			{http.MethodPatch, "/room/" + room + "/peer/" + confirmed.Peer.ID, `{"permissions":{"subscribe":false}}`},
			{http.MethodPost, "/room", `{"roomId":"new"}`},
		} {
			writes.Go(func() {
				for attempt := range 2 { // "not found" or "exists" would count as success
					if status, body, err := owner.Do(w[0], w[1], w[2]); status != http.StatusServiceUnavailable {
						t.Errorf("%s %s, attempt %d: %d %s %v", w[0], w[1], attempt, status, body, err)
					}
				}
			})
		}
		writes.Wait()
		owner.Kill(t)
		if status := eventually(t, second, http.MethodDelete, "/room/"+room+"/peer/"+doomed.Peer.ID, ""); status != http.StatusNoContent {
			t.Errorf("the retry on another node: %d", status)
		}
		reconnect(t, c, third, confirmed)
	})
}

func TestWebhooksResumeAfterASilence(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		ears := newAudience(t, c)
		room, owner, second, _ := c.Room(ears.config())
		ears.heard(t, room, "room_", "room_created")
		c.Unplug(owner)
		began := time.Now()
		eventually(t, second, http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
		testkit.Deadline(t, 5*time.Second-time.Since(began)/testkit.Slack, "the webhook arrives", func() bool {
			return strings.Contains(fmt.Sprint(ears.hook.of(room)), "peer_added")
		})
		t.Logf("%s after the machine went silent", time.Since(began))
	})
}
