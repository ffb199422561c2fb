//go:build e2e

package mixed

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestDrainSaysWhenNothingCanMove(t *testing.T) {
	t.Parallel()
	for routing, want := range map[string][]string{
		"off":      {"Calls can move only between nodes with FJ_ROOM_ROUTING=spanning", "status 1"},
		"spanning": {"Draining: 1 room, 1 peer left", "No call can move yet: no other Fjord node", "status 0"},
	} {
		t.Run(routing, func(t *testing.T) {
			t.Parallel()
			c := spanlab.New(t)
			n := c.AddNode(map[string]string{"FJ_ROOM_ROUTING": routing, "FJ_DIST_NODES": "", "FJ_PEER_HOST": "", "FJ_REGION": ""})
			n.Start()
			testkit.Within(t, spanlab.Limit, "the node is ready", n.Ready)
			peer := c.JoinResuming(n, n.MustPostRoom(t, "").ID)
			out := n.Host.Run("sh", "-c", `FJ_PORT=8080 FJ_SERVER_API_TOKEN="$1" "$0" drain --move 2>&1; echo status $?`, testkit.Binary(t), testkit.Token)
			if t.Log(out); !containsAll(out, want...) {
				t.Errorf("want %q", want)
			}
			if _, err := n.PostRoom(""); (err == nil) != (routing == "off") {
				t.Errorf("a new room: %v", err)
			}
			if h := peer.History(); len(h.Closes) > 0 {
				t.Errorf("the peer was disturbed: %+v", h)
			}
		})
	}
}

func TestDrainWaitsForWebsockets(t *testing.T) {
	t.Parallel()
	c := spanlab.Start(t, oneRegion())
	ears := newAudience(t, c)
	room, owner, draining, third := c.Room(ears.config())
	a, b := c.Join(draining, room, camera("a")), c.Join(owner, room, camera("b"))
	a.Sees("b")
	out := draining.Host.Run("env", "FJ_PORT=8080", "FJ_SERVER_API_TOKEN="+testkit.Token, testkit.Binary(t), "drain")
	if !strings.Contains(out, "Draining: 1 room, 1 peer left") {
		t.Errorf("fjord drain: %s", out)
	}
	testkit.During(t, 2*time.Second, "the node and its websocket stay", func() bool { return !draining.Exited() && a.Open() })
	refusedWith(t, c, draining, third.AddPeer(room), "1012")
	if status := draining.Status(http.MethodGet, "/livez?balancer", ""); status != http.StatusNotFound {
		t.Errorf("the balancer's check: %d", status)
	}
	b.Sees("a")
	decodes(t, a, "b")
	a.Leave()
	draining.WaitExit(t, spanlab.Limit)
	ears.heard(t, room, a.Peer.ID, cameIn+" peer_disconnected track_removed", owner, third)
}

// The manual's HAProxy sends new clients past a draining node, and keeps its websockets.
func TestBalancerDuringADrain(t *testing.T) {
	t.Parallel()
	c := spanlab.Start(t, oneRegion())
	room, owner, draining, _ := c.Room("")
	c.StartBalancer(draining)
	first, err := c.Connect(spanlab.Balancer, owner.AddPeer(room), nil, camera("first"))
	if err != nil {
		t.Fatal(err)
	}
	draining.Request(http.MethodPost, "/drain", "", nil)
	var second *spanlab.Peer
	account := owner.AddPeer(room)
	testkit.Within(t, spanlab.Limit, "a new client gets another node", func() bool {
		second, err = c.Connect(spanlab.Balancer, account, nil)
		return err == nil
	})
	testkit.During(t, 3*time.Second, "the first websocket stays", first.Open)
	second.Sees("first")
}
