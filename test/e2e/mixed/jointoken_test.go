package mixed

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type claims = map[string]any

func signed(room, subject string, more claims) spanlab.Account {
	return spanlab.Account{Token: testkit.JoinToken(testkit.JoinKey, room, subject, more)}
}

// startSigning starts nodes that take join tokens, in a routing mode.
func startSigning(t *testing.T, nodes int, routing string) *spanlab.Cluster {
	t.Helper()
	return startSigningWith(t, nodes, routing, func(*spanlab.Node) {})
}

func startSigningWith(t *testing.T, nodes int, routing string, change func(*spanlab.Node)) *spanlab.Cluster {
	t.Helper()
	c := spanlab.New(t)
	for range nodes {
		n := c.AddNode(map[string]string{"FJ_JOIN_KEY": testkit.JoinKey, "FJ_ROOM_ROUTING": routing})
		if routing != "spanning" {
			delete(n.Env, "FJ_PEER_HOST")
			delete(n.Env, "FJ_REGION")
		}
		if routing == "by id" {
			delete(n.Env, "FJ_ROOM_ROUTING")
			n.Env["FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED"] = "true"
		}
		if nodes == 1 {
			n.Env["FJ_DIST_ENABLED"] = "false"
		}
		change(n)
		n.Start()
	}
	awaitSigning(t, c, routing)
	return c
}

func awaitSigning(t *testing.T, c *spanlab.Cluster, routing string) {
	t.Helper()
	nodes := len(c.Nodes)
	for _, n := range c.Nodes {
		n.WaitUp(t)
	}
	if routing == "spanning" {
		c.WaitTrunks(spanlab.Limit)
	}
	for _, n := range c.Nodes {
		testkit.Within(t, spanlab.Limit, "each node has probed the others", func() bool {
			_, body, _ := n.Do(http.MethodGet, "/cluster/room", "")
			return nodes == 1 || strings.Count(body, `"rooms":[`) == nodes
		})
	}
}

func refusedAs(t *testing.T, c *spanlab.Cluster, a spanlab.Account, reason string) {
	t.Helper()
	for _, n := range c.Nodes {
		if _, err := c.Connect(n.Address, a, nil); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v, want %s", n.Name, err, reason)
		}
	}
}

func learns(t *testing.T, p *spanlab.Peer, texts ...string) {
	t.Helper()
	testkit.Within(t, spanlab.Limit, fmt.Sprint("the client learns ", texts), func() bool {
		for _, e := range p.Events() {
			if containsAll(string(e.Data), texts...) {
				return true
			}
		}
		return false
	})
}

func (l *listener) reportsAll(texts ...string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.messages {
		if containsAll(protojson.Format(m), texts...) {
			return true
		}
	}
	return false
}

// Two peers join at once through different nodes, with tokens that create the room.
func TestJoinTokens(t *testing.T) {
	for name, nodes := range map[string]int{"one node": 1, "off": 2, "by id": 2, "transparent": 2, "spanning": 3} {
		simlab.Subtest(t, name, func(t *testing.T) {
			c := startSigning(t, nodes, strings.Replace(name, "one node", "off", 1))
			first, last, room := c.Nodes[0], c.Nodes[nodes-1], "lesson-7"
			listeners := []*listener{listen(t, first.Fjord), listen(t, last.Fjord)}
			if name == "by id" {
				refusedAs(t, c, signed(room, "ana", claims{"create": true}), "create the room over REST")
				room = first.MustPostRoom(t, `{"maxPeers":2}`).ID
			}
			refusedAs(t, c, signed("other"+room, "ana", nil), "room not found")
			refusedAs(t, c, signed(room, "ana", claims{"create": true, "exp": time.Now().Unix() - 1}), "expired token")
			refusedAs(t, c, spanlab.Account{Token: testkit.JoinToken("forged", room, "ana", claims{"create": true})}, "invalid token")

			create := claims{"maxPeers": 2}
			tokens := []spanlab.Account{signed(room, "ana", claims{"create": create, "attributes": claims{"name": "<Ana>"}}), signed(room, "ben", claims{"create": create})}
			var peers [2]*spanlab.Peer
			var errs [2]error
			var joins sync.WaitGroup
			for i, n := range []*spanlab.Node{first, last} {
				joins.Go(func() { peers[i], errs[i] = c.Connect(n.Address, tokens[i], nil, camera([]string{"a", "b"}[i])) })
			}
			if joins.Wait(); cmp.Or(errs[:]...) != nil {
				t.Fatal(errs)
			}
			ana, ben := peers[0], peers[1]
			ana.Sees("b")
			ben.Sees("a")
			decodes(t, ana, "b")
			decodes(t, ben, "a")
			learns(t, ben, `"identity":"ana"`, `Ana`)
			refusedAs(t, c, signed(room, "ana", nil), "peer already connected")
			refusedAs(t, c, signed(room, "cleo", nil), "room is full")

			owner := c.Nodes[slices.IndexFunc(c.Nodes, func(n *spanlab.Node) bool { return n.Status(http.MethodGet, "/room/"+room, "") == http.StatusOK })]
			var same spanlab.Account
			owner.Request(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","identity":"ana"}`, &same)
			if name != "off" {
				owner = last
			}
			path := "/room/" + room + "/peer/" + same.Peer.ID
			owner.Request(http.MethodPatch, path, `{"attributes":{"role":"speaker"}}`, nil)
			learns(t, ana, `"role":"speaker"`, `Ana`)
			learns(t, ben, `"role":"speaker"`, `Ana`)
			if status := owner.Status(http.MethodPatch, path, `{"identity":"ben"}`); status != http.StatusConflict {
				t.Errorf("an identity that is taken: %d", status)
			}

			owner.Request(http.MethodDelete, path, "", nil)
			ana.Closes("1000 Peer removed")
			for _, l := range listeners {
				testkit.Within(t, spanlab.Limit, "the notification names the identity", func() bool { return l.reportsAll("peerDeleted", `"ana"`, "speaker") })
			}
			refusedAs(t, c, tokens[0], "peer not found")
			c.Rejoin(first, signed(room, "ana", claims{"iat": time.Now().Unix() + 1})).Sees("b")
		})
	}
}

// Without request routing, a node that lacks a room names the one that has it.
func TestResponsesNameTheNodeOfARoom(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := startSigning(t, 2, "off")
		room, owner, other, _ := c.Room(`{"roomId":"a"}`)
		for path, r := range map[string]struct{ body, want string }{
			"/room":                   {`{"roomId":"a"}`, "room already exists"},
			"/room/" + room + "/peer": {`{"type":"webrtc"}`, "Room a does not exist"},
		} {
			_, body, err := other.Do(http.MethodPost, path, r.body)
			if !containsAll(body, r.want, `"fishjam_address":"`+owner.Address+`"`, `"node":"`+owner.Name+`"`) {
				t.Errorf("%s: %s %v", path, body, err)
			}
		}
		if _, body, _ := other.Do(http.MethodGet, "/room/b", ""); body != `{"errors":"Room b does not exist"}` {
			t.Error(body)
		}
	})
}
