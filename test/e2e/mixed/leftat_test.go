package mixed

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// timedCall has the media of its peers on one node, and the websockets of some on the other. Its
// clients cannot reconnect.
type timedCall struct {
	*spanlab.Cluster
	t                *testing.T
	media, signaling *spanlab.Node
	backend          *jsonBackend
	rooms            []string
}

// leftAtTolerance is the promised precision, with the margin for a busy machine. Each call lasts
// longer than that, so that the time of the join does not pass.
func leftAtTolerance() time.Duration { return testkit.Tolerated(2 * time.Second) }

func startTimedCall(t *testing.T, routing string) timedCall {
	cluster := startReporting(t, routing, []string{"", ""}, func(env map[string]string) { delete(env, "FJ_REGION") })
	c := timedCall{Cluster: cluster, t: t, media: cluster.Nodes[0], signaling: cluster.Nodes[1]}
	c.backend = startJSONBackend(t, cluster)
	testkit.Within(t, spanlab.Limit, "the first node owns two rooms", func() bool {
		if id, owner, _, _ := c.Room(fmt.Sprintf(`{"webhookUrl":%q}`, c.backend.url)); owner == c.media {
			c.rooms = append(c.rooms, id)
		}
		return len(c.rooms) == 2
	})
	busy, idle := c.rooms[0], c.rooms[1]
	c.Rejoin(c.media, signed(busy, "publisher", nil), spanlab.Audio("a"))
	c.Rejoin(c.signaling, signed(busy, "remote viewer", nil)).Sees("a")
	c.offer("whep", webrtc.RTPTransceiverDirectionRecvonly)
	c.offer("whip", webrtc.RTPTransceiverDirectionSendonly)
	c.Rejoin(c.media, signed(idle, "idle", nil))
	c.Rejoin(c.signaling, signed(idle, "remote idle", nil))
	_, token := agentlab.Add(t, c.media.Fjord, idle, `{"identity":"agent"}`)
	agentlab.Connect(t, c.media.Fjord, token)
	time.Sleep(leftAtTolerance() + time.Second)
	return c
}

// offer connects a client to the first room, with the name of its protocol as its identity.
func (c timedCall) offer(protocol string, direction webrtc.RTPTransceiverDirection) {
	c.t.Helper()
	options, err := call.Options(c.Clients)
	if err != nil {
		c.t.Fatal(err)
	}
	var settings webrtc.SettingEngine
	options.Setting(&settings)
	pc, err := webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = pc.Close() })
	if _, err := pc.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: direction}); err != nil {
		c.t.Fatal(err)
	}
	client := sfupeer.WHIP{Token: signed(c.rooms[0], protocol, nil).Token, HTTP: options.HTTP}
	if _, err := client.Connect("http://"+c.media.Address+"/"+protocol+"/"+c.rooms[0], pc); err != nil {
		c.t.Fatal(err)
	}
	testkit.Within(c.t, spanlab.Limit, protocol+" connects", func() bool { return pc.ConnectionState() == webrtc.PeerConnectionStateConnected })
}

// connection is the only one of an identity, or zero.
func (c timedCall) connection(at *spanlab.Node, identity string) room.Connection {
	for _, id := range c.rooms {
		for _, reported := range reportAt(at, id).Calls {
			for _, p := range reported.Participants {
				if p.Identity == identity {
					return p.Connections[0]
				}
			}
		}
	}
	return room.Connection{}
}

// endsWith injects a fault, and expects its time in the reports of some identities.
func (c timedCall) endsWith(fault func(), at *spanlab.Node, reason room.Disconnect, identities ...string) {
	c.t.Helper()
	before := time.Now()
	fault()
	after := time.Now()
	for _, identity := range identities {
		var got room.Connection
		testkit.Within(c.t, 3*spanlab.Limit, identity+" is reported", func() bool {
			got = c.connection(at, identity)
			return got.LeftAt != nil
		})
		c.t.Logf("%s on %s: leftAt %+.1f s, reported after %.1f s", identity, got.Node, got.LeftAt.Sub(after).Seconds(), time.Since(after).Seconds())
		if *got.Reason != reason || before.Sub(*got.LeftAt) > leftAtTolerance() || got.LeftAt.Sub(after) > leftAtTolerance() {
			c.t.Errorf("%s: %s at %v, want %s at %v", identity, *got.Reason, got.LeftAt, reason, after)
		}
	}
}

func TestLeftAtWhenANodeIsKilled(t *testing.T) {
	simlab.Subtest(t, "media node", func(t *testing.T) {
		c := startTimedCall(t, "transparent")
		testkit.Within(t, spanlab.Limit, "the standby has the copies", func() bool { return c.signaling.Metric("fjord_report_standby_connections") == 7 })
		c.endsWith(func() { c.media.Kill(t) }, c.signaling, room.NodeLost, "publisher", "remote viewer", "idle", "remote idle", "agent", "whip", "whep")
	})
	simlab.Subtest(t, "signaling node", func(t *testing.T) {
		c := startTimedCall(t, "spanning")
		c.endsWith(func() { c.signaling.Kill(t) }, c.media, room.NodeLost, "remote idle")
	})
}

func TestSilentPeersAreReported(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			c := startTimedCall(t, routing)
			peers := []string{"whip", "whep", "publisher", "remote viewer", "idle", "remote idle"}
			began, backendPort := time.Now(), netip.MustParseAddrPort(strings.TrimPrefix(c.backend.url, "http://")).Port()
			c.endsWith(func() {
				for _, n := range c.Nodes {
					// Only the clients' websockets and media, because the backend has the same address.
					n.Host.Drop(testkit.Packets{From: c.Clients, ExceptSourcePort: backendPort})
				}
			}, c.media, room.ConnectionLost, peers...)
			if took := time.Since(began); took > testkit.Tolerated(15*time.Second) {
				t.Errorf("reported after %v", took)
			}
			for _, identity := range peers {
				c.backend.gets("peer_disconnected", `"identity":"`+identity+`"`, `"reason":"connection_lost"`)
			}
		})
	}
}
