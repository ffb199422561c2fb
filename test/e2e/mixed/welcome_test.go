package mixed

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A backend acts on peer_connected before the client has sent its connect event.
func TestRequestsOnPeerConnected(t *testing.T) {
	for _, routing := range []string{"transparent", "by id", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			c := startSigning(t, 2, routing)
			room := c.Nodes[0].MustPostRoom(t, "").ID
			host := c.Rejoin(c.Nodes[0], signed(room, "host", nil), spanlab.Audio("talk"))
			roomShows(t, c.Nodes[1], room, `"id":"talk"`)
			for i, identity := range []string{"ana", "ben"} {
				node := c.Nodes[i]
				notifications := listen(t, node.Fjord)
				var account spanlab.Account
				node.Request(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","identity":"`+identity+`","options":{"subscribeMode":"manual"}}`, &account)
				own := "/room/" + room + "/peer/" + account.Peer.ID
				client := connectAfter(t, c, node, signed(room, identity, nil), func() {
					testkit.Within(t, spanlab.Limit, "peer_connected", func() bool { return notifications.reportsAll("peerConnected", account.Peer.ID) })
					node.Request(http.MethodPost, own+"/message", `{"message":"welcome"}`, nil)
					node.Request(http.MethodPost, "/room/"+room+"/message", `{"message":"`+identity+` has arrived"}`, nil)
					node.Request(http.MethodPatch, own, `{"permissions":{"publishAudio":false},"attributes":{"seat":"row of `+identity+`"}}`, nil)
					node.Request(http.MethodPost, own+"/subscribe_tracks", `{"track_ids":["talk"]}`, nil)
				})
				for _, text := range []string{"welcome", identity + " has arrived", `"publishAudio":false`} {
					testkit.Within(t, spanlab.Limit, identity+" receives "+text, func() bool { return hasEventWith(client, text) })
				}
				testkit.Within(t, spanlab.Limit, "the subscription", func() bool { return client.Tracks()["talk"] != "" })
				learns(t, host, "row of "+identity)
			}
		})
	}
}

// The first peer on a node is announced before the room's owner has a media link to that node.
func TestWelcomeOfTheFirstPeerOnANode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		for range 10 {
			room, owner, node, _ := c.Room("")
			notifications := listen(t, node.Fjord)
			account := node.AddPeer(room)
			client := connectAfter(t, c, node, account, func() {
				deadline := time.Now().Add(spanlab.Limit)
				for !notifications.reportsAll("peerConnected", account.Peer.ID) && time.Now().Before(deadline) {
					time.Sleep(100 * time.Microsecond) // testkit.Within would poll too slowly for this race
				}
				owner.Request(http.MethodPost, "/room/"+room+"/peer/"+account.Peer.ID+"/message", `{"message":"welcome"}`, nil)
			})
			testkit.Within(t, spanlab.Limit, "the welcome", func() bool { return hasEventWith(client, "welcome") })
		}
	})
}

// A message to the whole room overtakes the update that gives the room's owner a node's first peer.
func TestRoomMessageReachesTheFirstPeerOnANode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, owner, node, _ := c.Room("")
		account := node.AddPeer(room)
		node.DelayData(owner)
		client := connectAfter(t, c, node, account, func() {
			owner.Request(http.MethodPost, "/room/"+room+"/message", `{"message":"welcome"}`, nil)
		})
		testkit.Within(t, spanlab.Limit, "the welcome", func() bool { return hasEventWith(client, "welcome") })
	})
}

// connectAfter runs a function between a client's authentication and its connect event.
func connectAfter(t *testing.T, c *spanlab.Cluster, n *spanlab.Node, a spanlab.Account, between func()) *sfupeer.Client {
	t.Helper()
	options, err := call.Options(c.Clients)
	if err != nil {
		t.Fatal(err)
	}
	options.KeepPath = true
	options.Extensions = true
	socket, err := sfupeer.Enter("http://"+n.Address, a.Token, options, func(event []byte) []byte {
		if bytes.Contains(event, []byte(`"type":"connect"`)) {
			between()
		}
		return event
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(socket.Leave)
	return socket.Client
}
