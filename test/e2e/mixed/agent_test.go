//go:build e2e

package mixed

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// human is a WebRTC peer that decodes what it receives.
type human struct {
	*spanlab.Peer
	*agentlab.Listener
}

func joinAndListen(t *testing.T, c *spanlab.Cluster, at *spanlab.Node, a spanlab.Account, sources ...*sfupeer.Source) human {
	t.Helper()
	l := &agentlab.Listener{}
	p, err := c.Connect(at.Address, a, func(o *sfupeer.Options) { o.Take = l.Take }, sources...)
	if err != nil {
		t.Fatal(err)
	}
	return human{p, l}
}

func (h human) hasTrack(t *testing.T, id string, want bool) {
	t.Helper()
	testkit.Within(t, agentlab.Limit, fmt.Sprint("the client has ", id, ": ", want), func() bool { return (h.Tracks()[id] != "") == want })
}

func roomShows(t *testing.T, n *spanlab.Node, room string, texts ...string) {
	t.Helper()
	testkit.Within(t, agentlab.Limit, fmt.Sprint("REST shows ", texts), func() bool {
		_, body, _ := n.Do(http.MethodGet, "/room/"+room, "")
		return containsAll(body, texts...)
	})
}

// eachTopology gives a test a room, its node, and another node if there is one.
func eachTopology(t *testing.T, config string, test func(t *testing.T, c *spanlab.Cluster, room string, owner, other *spanlab.Node)) {
	for routing, nodes := range map[string]int{"off": 1, "transparent": 2, "spanning": 2} {
		t.Run(routing, func(t *testing.T) {
			t.Parallel()
			c := startSigning(t, nodes, routing)
			room, owner, other, _ := c.Room(config)
			test(t, c, room, owner, other)
		})
	}
}

// The example echoes a speaker whose network loses packets.
func TestAgentExampleEchoes(t *testing.T) {
	// StartSDK does what these commands do, with the packages that make deps has installed.
	if commands := testkit.Doc(t, "examples/agent/README.md", "agent", 2); !slices.Equal(commands, []string{"npm install", "npm start -- ROOM_ID"}) {
		t.Fatalf("the README's commands are %q; this test runs others", commands)
	}
	example, installed := readManifest(t, "examples/agent"), readManifest(t, "test/serversdk")
	if example.Scripts.Start != "node --experimental-websocket echo.js" || !maps.Equal(example.Dependencies, installed.DevDependencies) {
		t.Fatalf("the example has %+v; this test runs another command or installs %v", example, installed.DevDependencies)
	}
	eachTopology(t, "", func(t *testing.T, c *spanlab.Cluster, room string, owner, other *spanlab.Node) {
		ana := joinAndListen(t, c, owner, owner.AddPeer(room), agentlab.Microphone(t, "mic", 700))
		echo := agentlab.StartSDK(t, c.Clients, "http://"+other.Address, "examples/agent/echo.js", room)
		echo.WaitLog(t, agentlab.Limit, "is in room")
		ana.Hears(t, "", 700)
		c.Clients.Nft("table inet loss { chain out { type filter hook output priority 0; udp dport 50000 numgen inc mod 20 0 drop; }; }")
		ana.Hears(t, "", 700)
		learns(t, ana.Peer, `"name":"Echo"`, `"agent":true`)
		roomShows(t, other, room, `"type":"agent"`, `"echoOf":"`+ana.Account.Peer.ID)
		other.Request(http.MethodDelete, "/room/"+room, "", nil)
		echo.WaitLog(t, agentlab.Limit, "closed: 1000 Room stopped")
	})
}

type npmManifest struct {
	Scripts                       struct{ Start string }
	Dependencies, DevDependencies map[string]string
}

func readManifest(t *testing.T, folder string) (m npmManifest) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), folder, "package.json"))
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// sdk is test/serversdk/console.mjs.
type sdk struct {
	*testkit.Process
	t     *testing.T
	lines int
}

// run returns the result of statements as JSON, or as text if it is a string.
func (s *sdk) run(format string, args ...any) string {
	s.t.Helper()
	s.lines++
	s.Type(s.t, strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " "))
	prefix := fmt.Sprintf("result %d ", s.lines)
	s.WaitLog(s.t, agentlab.Limit, prefix+".*\n")
	_, result, _ := strings.Cut(s.Log(), prefix)
	result, _, _ = strings.Cut(result, "\n")
	_ = json.Unmarshal([]byte(result), &result)
	return result
}

func (s *sdk) gives(want, format string, args ...any) {
	s.t.Helper()
	if got := s.run(format, args...); !strings.HasPrefix(got, want) {
		s.t.Fatalf("%s: %s, want %s", format, got, want)
	}
}

func TestFishjamNodeSDK(t *testing.T) {
	eachTopology(t, `{"maxPeers":4}`, func(t *testing.T, c *spanlab.Cluster, room string, owner, other *spanlab.Node) {
		s := &sdk{Process: agentlab.StartSDK(t, c.Clients, "http://"+other.Address, "test/serversdk/console.mjs", room), t: t}
		ana := joinAndListen(t, c, owner, owner.AddPeer(room), agentlab.Microphone(t, "ana", 300), agentlab.Microphone(t, "ana2", 400))
		ben := joinAndListen(t, c, owner, owner.AddPeer(room), agentlab.Microphone(t, "ben", 500))
		anaID, benID := ana.Account.Peer.ID, ben.Account.Peer.ID

		s.gives("null", `globalThis.cleo = (await fjord.createPeer(room, {metadata: {name: "Cleo"}, subscribeMode: "manual"})).peer.id`)
		cleo := joinAndListen(t, c, owner, spanlab.Account{Token: s.run(`return fjord.refreshPeerToken(room, cleo)`)})
		learns(t, ana.Peer, `"name":"Cleo"`)
		roomShows(t, owner, room, `"id":"ana"`, `"id":"ana2"`, `"id":"ben"`)
		s.gives("null", `await fjord.subscribePeer(room, cleo, %q); await fjord.subscribeTracks(room, cleo, ["ana2"])`, benID)
		cleo.Hears(t, "ben", 500)
		cleo.Hears(t, "ana2", 400)
		if tracks := cleo.Tracks(); len(tracks) != 2 {
			t.Errorf("a manual peer has %v", tracks)
		}
		roomShows(t, other, room, `"subscriptions":{"peers":["`+benID+`"],"tracks":["ana2"]}`, `"metadata":{"name":"Cleo"}`)
		s.gives(`["auto",{"peers":[],"tracks":[]}]`,
			`const peer = (await fjord.getRoom(room)).peers.find(({id}) => id === %q); return [peer.subscribeMode, peer.subscriptions]`, benID)
		s.gives("BadRequestException", `await fjord.subscribePeer(room, %q, cleo)`, benID)
		s.gives("PeerNotFoundException", `await fjord.subscribePeer(room, cleo, "nobody")`)
		s.gives("PeerNotFoundException", `await fjord.refreshPeerToken(room, "nobody")`)
		s.gives("BadRequestException", `await fjord.createAgent(room, {output: {audioSampleRate: 44000}})`)

		id := s.run(`const {agent, peer} = await fjord.createAgent(room, {subscribeMode: "manual"}, {onClose: (...why) => console.log("closed", ...why)});
			const heard = new Set();
			agent.on("trackData", ({peerId, track, data}) => heard.has(track.id) || heard.add(track.id) && console.log("heard", peerId, track.id, data.length));
			globalThis.agent = agent;
			globalThis.voice = agent.createTrack({encoding: "pcm16", sampleRate: 24000, channels: 1}).id;
			for (let i = 0; i < 120; i++) agent.sendData(voice, tone(900, 24000, 1));
			await fjord.subscribePeer(room, peer.id, %q);
			return peer.id`, benID)
		s.WaitLog(t, agentlab.Limit, "heard "+benID+" ben 640")
		s.WaitLog(t, agentlab.Limit, "peerConnected "+id+" 2")
		s.gives("ServiceUnavailableException", `await fjord.createAgent(room)`)
		ana.Hears(t, "", 900)
		s.gives("null", `agent.interruptTrack(voice); for (let i = 0; i < 45; i++) agent.sendData(voice, tone(1200, 24000, 1))`)
		ana.Hears(t, "", 1200) // it would be due in two minutes
		if heard := s.Matches("heard " + anaID); len(heard) > 0 {
			t.Errorf("a manual agent: %v", heard)
		}
		s.gives("null", `agent.deleteTrack(voice)`)
		ana.hasTrack(t, s.run(`return voice`), false)
		s.gives("null", `await fjord.deletePeer(room, %q)`, id)
		s.WaitLog(t, agentlab.Limit, "closed 1000 Peer removed")
		s.WaitLog(t, agentlab.Limit, "peerDeleted "+id+" 2")

		id = s.run(`const {agent, peer} = await fjord.createAgent(room, {output: {audioSampleRate: 44100}});
			globalThis.agent = agent;
			globalThis.voice = agent.createTrack({encoding: "pcm16", sampleRate: 22050, channels: 1}).id;
			agent.sendData(voice, tone(600, 22050, 40));
			return peer.id`)
		ana.Hears(t, "", 600)
		s.gives("null", `agent.interruptTrack(voice); agent.sendData(voice, tone(700, 22050, 2)); agent.disconnect()`)
		testkit.Within(t, agentlab.Limit, "the last words are decoded", func() bool { return ana.Count("", 700) >= 25 })
		s.WaitLog(t, agentlab.Limit, "peerDisconnected "+id+" 2")
	})
}

func TestAgentsAreModerated(t *testing.T) {
	eachTopology(t, "", func(t *testing.T, c *spanlab.Cluster, room string, owner, other *spanlab.Node) {
		ana := joinAndListen(t, c, owner, owner.AddPeer(room), agentlab.Microphone(t, "mic", 300))
		id, token := agentlab.Add(t, other.Fjord, room, `{"identity":"bot","permissions":{"publishAudio":false}}`)
		path := "/room/" + room + "/peer/" + id
		speak := func(track string) *agentlab.Agent {
			a := agentlab.Connect(t, other.Fjord, token)
			a.Speak(track, 800)
			a.Hears(t, ana.Account.Peer.ID, 300)
			return a
		}
		bot := speak("first")
		ana.hasTrack(t, "first", false)
		other.Request(http.MethodPatch, path, `{"permissions":{"publishAudio":true},"attributes":{"name":"Bot"}}`, nil)
		ana.Hears(t, "first", 800)
		learns(t, ana.Peer, `"identity":"bot"`, `"name":"Bot"`, `"agent":true`)
		roomShows(t, owner, room, `"id":"first"`, `"speaking":true`)

		// Other clients fail alone, each with its reason.
		agentlab.Connect(t, other.Fjord, token+"x").Closes("1000 invalid token")
		agentlab.Connect(t, owner.Fjord, ana.Token).Closes("1000 invalid token: it is for another type of peer")
		agentlab.Connect(t, other.Fjord, signed(room, "eve", nil).Token).Closes("1000 invalid token: an agent needs the peer token")
		refusedAs(t, c, signed(room, "bot", nil), "an agent has this identity")
		if _, err := c.Connect(owner.Address, spanlab.Account{Token: token}, nil); err == nil || !strings.Contains(err.Error(), "another type of peer") {
			t.Errorf("an agent's token at the peer websocket: %v", err)
		}
		_, second := agentlab.Add(t, other.Fjord, room, `{}`)
		text := agentlab.Connect(t, other.Fjord, second)
		_ = text.Conn.Write(context.Background(), websocket.MessageText, []byte(`{"type":"interrupt"}`))
		text.Closes("1003 invalid message")
		ana.Hears(t, "first", 800)

		other.Request(http.MethodPatch, path+"/track/first", `{"muted":true}`, nil)
		learns(t, ana.Peer, `"trackId":"first"`, `"server"`)
		bot.Send(agentlab.Data("typo", []byte{0, 0}))
		bot.Closes(`1007 trackData: unknown track "typo"`)
		ana.hasTrack(t, "first", false)

		// The mute outlasts the connection.
		bot = speak("second")
		roomShows(t, owner, room, `"id":"second","metadata":{},"mutedBy":"server"`)
		if n := ana.Count("second", 800); n > 0 {
			t.Errorf("%d frames of a muted track", n)
		}
		other.Request(http.MethodPatch, path+"/track/second", `{"muted":false}`, nil)
		ana.Hears(t, "second", 800)
		other.Request(http.MethodDelete, path+"?reason=done", "", nil)
		bot.Closes("1000 Peer removed: done")
	})
}

func TestAgentThatDoesNotReadFailsAlone(t *testing.T) {
	t.Parallel()
	c := startSigning(t, 1, "off")
	room, n, _, _ := c.Room("")
	ana := joinAndListen(t, c, n, n.AddPeer(room), agentlab.Microphone(t, "mic", 300))
	_, token := agentlab.Add(t, n.Fjord, room, `{"output":{"audioSampleRate":48000}}`)
	agentlab.Dial(t, n.Fjord, token)
	_, token = agentlab.Add(t, n.Fjord, room, `{}`)
	bot := agentlab.Connect(t, n.Fjord, token)
	for _, id := range strings.Split("abcdefgh", "") {
		bot.Speak(id, 800)
	}
	n.WaitLog(t, 2*agentlab.Limit, "An agent WebSocket was closed because its client does not read")
	roomShows(t, n, room, `"status":"disconnected"`)
	ana.Hears(t, "a", 800)
	bot.Hears(t, ana.Account.Peer.ID, 300)
}

// The example moves when its node stops, and keeps its track. If it cannot reach another node, it
// still learns its playback position.
func TestAgentLeavesAStoppingNode(t *testing.T) {
	for _, way := range []string{"balancer", "own addresses", "no other address"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			c := spanlab.StartN(t, 2, map[string]map[string]string{
				"balancer": {"FJ_DRAIN_TIMEOUT": "30"}, "own addresses": {"FJ_PEER_HOST": ""}, "no other address": {"FJ_DRAIN_TIMEOUT": "1"},
			}[way])
			room, owner, other, _ := c.Room("")
			backend := &sdk{Process: agentlab.StartSDK(t, c.Clients, "http://"+owner.Address, "test/serversdk/console.mjs", room), t: t}
			backend.gives("null", `await fjord.getRoom(room)`)
			ana := joinAndListen(t, c, owner, owner.AddPeer(room), agentlab.Microphone(t, "mic", 300))
			address := other.Address
			if way == "balancer" {
				c.StartBalancer(other)
				address = spanlab.Balancer
			}
			echo := agentlab.StartSDK(t, c.Clients, "http://"+address, "examples/agent/echo.js", room)
			ana.Hears(t, "", 300)
			before := ana.Tracks()
			other.Signal(t, syscall.SIGTERM)
			echo.WaitLog(t, agentlab.Limit, "played up to byte [1-9]")
			if way == "no other address" {
				echo.WaitLog(t, agentlab.Limit, "closed: 1012 Node lost")
				return
			}
			echo.WaitLog(t, agentlab.Limit, "closed: 1000 Moved")
			other.WaitExit(t, agentlab.Limit)
			ana.Hears(t, "", 300)
			if after := ana.Tracks(); !maps.Equal(before, after) {
				t.Errorf("the listener had %v, and has %v", before, after)
			}
			backend.gives("null", `await fjord.deletePeer(room, (await fjord.createPeer(room)).peer.id)`)
			backend.WaitLog(t, agentlab.Limit, "peerDeleted")
			if events := backend.Matches("peerDisconnected"); len(events) > 0 {
				t.Errorf("the backend got %v", events)
			}
			owner.Request(http.MethodDelete, "/room/"+room, "", nil) // or its drain delays the cleanup
		})
	}
}

func TestAgentMovesUnderASharedName(t *testing.T) {
	t.Parallel()
	c := spanlab.StartN(t, 2, map[string]string{"FJ_PEER_HOST": "", "FJ_HOST": "localhost:8080"})
	from, to := c.Nodes[0], c.Nodes[1]
	room := from.MustPostRoom(t, "").ID
	id, token := agentlab.Add(t, from.Fjord, room, `{}`)
	_, listenerToken := agentlab.Add(t, from.Fjord, room, `{}`)
	listener := agentlab.Connect(t, to.Fjord, listenerToken)
	auth := &pb.AgentRequest_AuthRequest{Token: token, Moves: true}
	first := agentlab.DialWith(t, from.Fjord, auth)
	first.Speak("voice", 500)
	listener.Hears(t, id, 500)

	from.BeginMoves()
	if r := first.Await(func(r *pb.AgentResponse) bool { return r.GetMoveWarning() != nil }); r.GetMoveWarning().GetAddress() != "" {
		t.Errorf("the warning is %v", r)
	}
	agentlab.Connect(t, from.Fjord, token).Closes("1012 Node not ready")
	listener.Hears(t, id, 500)
	agentlab.DialWith(t, to.Fjord, auth).Speak("voice", 900)
	last := first.Await(func(r *pb.AgentResponse) bool { return r.GetPlayback() != nil }).GetPlayback()
	if last.GetOffset() == 0 || last.GetOffset()/16+uint64(last.GetDroppedMs()) != 120_000 {
		t.Errorf("of two minutes at 8 kHz: %v", last)
	}
	first.Read(func(*pb.AgentResponse_TrackData) {})
	first.Closes("1000 Moved")
	listener.Hears(t, id, 900)
}

// A node of release 1528153 lists a room with an agent, and its peers talk to that agent.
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
