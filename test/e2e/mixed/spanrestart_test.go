package mixed

// Spanning rooms during drains, restarts and upgrades.

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	reconnectNow = "1012 Node lost, connect again"
	republished  = cameIn + " track_added track_removed"
)

// oneRegion keeps the media of a room on its owner, wherever the websockets are.
func oneRegion() map[string]string { return map[string]string{"FJ_REGION": ""} }

func refusedWith(t *testing.T, c *spanlab.Cluster, at *spanlab.Node, a spanlab.Account, want string) {
	t.Helper()
	if _, err := c.Connect(at.Address, a, nil); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a websocket at %s: %v, want %s", at.Name, err, want)
	}
}

func TestMediaOutliveTheSignalingNode(t *testing.T) {
	for name, fault := range map[string]func(*testing.T, *spanlab.Node){
		"stopped": func(_ *testing.T, n *spanlab.Node) { n.Terminate() },
		"killed":  func(t *testing.T, n *spanlab.Node) { n.Kill(t) },
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			c := spanlab.Start(t, oneRegion())
			ears := newAudience(t, c)
			room, owner, signaling, third := c.Room(ears.config())
			viewer := c.Join(owner, room)
			returns, stays, quits := c.Join(signaling, room, camera("returns")), c.Join(signaling, room, camera("stays")), c.Join(signaling, room, camera("quits"))
			viewer.Sees("returns", "stays", "quits")
			stays.Sees("returns")
			if fault(t, signaling); name == "stopped" {
				returns.Closes(reconnectNow)
			}
			testkit.Within(t, spanlab.Limit, "the websocket closes", func() bool { return !quits.Open() })
			quits.Leave()
			viewer.Sees("returns", "stays")
			stays.Sees("returns")
			if missing, _ := viewer.Missing("stays"); missing > 0 {
				t.Errorf("%d packets are missing", missing)
			}
			decodes(t, viewer, "stays")
			c.Rejoin(third, returns.Account, camera("again"))
			viewer.Sees("again")
			for _, gone := range []*spanlab.Peer{stays, quits} {
				ears.heardWithin(t, afterResumeWait, room, gone.Peer.ID, cameIn+" peer_disconnected track_removed", owner, third)
			}
			ears.heard(t, room, returns.Peer.ID, republished, owner, third)
		})
	}
}

func TestGracefulStopReportsNoDisconnect(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, nil)
		gone := m.Join(m.home, m.room, camera("gone"))
		m.b.Sees("gone")
		m.home.Terminate()
		m.a.Closes(reconnectNow)
		m.home.Start() // proves the end of its earlier run
		m.WaitTrunks(spanlab.Limit)
		m.Rejoin(m.home, m.a.Account, camera("a2")).Sees("b", "c")
		m.heardWithin(t, afterResumeWait, m.room, gone.Peer.ID, cameIn+" peer_disconnected track_removed", m.second, m.third)
		m.heard(t, m.room, m.a.Peer.ID, republished, m.second, m.third)
		m.undisturbed(t)
	})
}

// Fishjam's SDKs name no source, and publish under new ids when they reconnect.
func TestMutePassesToTheReplacingTrack(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, owner, second, third := c.Room("")
		audio := func(id string) *sfupeer.Source { return &sfupeer.Source{ID: id, Kind: "audio", Codec: "opus"} }
		speaker, hearer := c.Join(second, room, audio("first"), audio("music")), c.Join(third, room)
		hearer.Sees("first", "music")
		mute := func(track string, muted bool) {
			testkit.Within(t, spanlab.Limit, "the owner knows "+track, func() bool {
				return owner.Status(http.MethodPatch, "/room/"+room+"/peer/"+speaker.Peer.ID+"/track/"+track, fmt.Sprintf(`{"muted":%t}`, muted)) < 300
			})
		}
		mute("first", true)
		testkit.Within(t, spanlab.Limit, "the track is muted", func() bool { return time.Since(hearer.Received("first").Last) > time.Second })
		hearer.Sees("music")
		second.Terminate()
		c.Rejoin(owner, speaker.Account, audio("second"), camera("video"))
		hearer.Sees("video")
		testkit.During(t, time.Second, "the new audio track is silent", func() bool { return hearer.Received("second").Packets == 0 })
		mute("second", false)
		hearer.Sees("second")
	})
}

// A rolling restart of two nodes, over a connection that takes seconds for their rooms.
func TestNodeIsReadyOnlyWithTheRooms(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		const rooms = 200
		c := spanlab.New(t)
		first := c.AddNode(nil)
		first.Start()
		testkit.Deadline(t, 5*time.Second, "the first node does not wait for machines that do not exist", first.Ready)
		var last string
		for range rooms {
			last = first.MustPostRoom(t, "").ID
		}
		account := first.AddPeer(last)

		second := c.AddNode(nil)
		second.Host.Cut(first.Host)
		second.Start()
		for _, path := range []string{"/readyz", "/livez?balancer", "/room", "/room/" + last} {
			if status := second.Status(http.MethodGet, path, ""); status != http.StatusServiceUnavailable {
				t.Errorf("%s before the catch-up: %d", path, status)
			}
		}
		refusedWith(t, c, second, account, "1012")

		first.Throttle(200)
		second.Host.Mend()
		testkit.Within(t, spanlab.Limit, "the copy has begun", func() bool { return second.Metric("fjord_trunks") > 0 })
		first.Signal(t, syscall.SIGTERM)
		testkit.Within(t, 3*spanlab.Limit, "the second node has the last room", func() bool {
			status := second.Status(http.MethodGet, "/room/"+last, "")
			if status == http.StatusNotFound {
				t.Fatal("the room is not found")
			}
			return status == http.StatusOK
		})
		first.WaitExit(t, 3*spanlab.Limit)
		testkit.Within(t, spanlab.Limit, "it owns all rooms", func() bool { return second.Metric("fishjam_rooms ") == rooms })
		c.Rejoin(second, account)
		second.Signal(t, syscall.SIGTERM)
		testkit.Deadline(t, 5*time.Second, "the last node waits for no other", second.Exited)
	})
}

func TestNoFalseCrashBesideANodeThatDoesNotSpan(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.New(t)
		a, b, plain := c.AddNode(nil), c.AddNode(nil), c.AddNode(map[string]string{"FJ_RPC_TIMEOUT": longRPCTimeout})
		delete(plain.Env, "FJ_ROOM_ROUTING")
		delete(plain.Env, "FJ_PEER_HOST")
		delete(plain.Env, "FJ_REGION")
		for _, n := range c.Nodes {
			n.Start()
		}
		restored := func() {
			testkit.Within(t, spanlab.Limit, "both nodes are ready", func() bool { return a.Ready() && b.Ready() })
			members(t, spanlab.Limit, 3, a.Fjord, b.Fjord, plain.Fjord)
		}
		restored()
		ears := newAudience(t, c)
		var rooms []string
		for len(rooms) < 4 {
			if r := plain.MustPostRoom(t, ears.config()); r.Address != plain.Address {
				rooms = append(rooms, r.ID)
				ears.heard(t, r.ID, "room_", "room_created", plain)
			}
		}
		for _, n := range []*spanlab.Node{a, b, a} {
			n.Terminate()
			n.Start()
			restored()
		}
		testkit.During(t, 5*time.Second, "no webhook reports a crash", func() bool { return len(ears.hook.counts("room_crashed")) == 0 })
		for _, id := range rooms {
			a.Request(http.MethodDelete, "/room/"+id, "", nil)
			ears.heard(t, id, "room_", "room_created room_deleted", plain)
		}
	})
}

func TestRoomsEndOnceWhenAllNodesStopTogether(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, map[string]string{"FJ_RESTART_IN_PLACE": "false"})
		ears := newAudience(t, c)
		var rooms []string
		for range 6 {
			room, _, _, _ := c.Room(ears.config())
			rooms = append(rooms, room)
			ears.heard(t, room, "room_", "room_created")
		}
		for _, n := range c.Nodes {
			n.Signal(t, syscall.SIGTERM)
		}
		for _, n := range c.Nodes {
			n.WaitExit(t, 3*spanlab.Limit)
		}
		for _, room := range rooms {
			ears.heard(t, room, "room_", "room_created room_crashed")
		}
	})
}
