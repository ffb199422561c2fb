package mixed

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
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

// subtest is simlab.Subtest, or realSubtest for a test that starts other programs.
type subtest func(t *testing.T, name string, test func(*testing.T))

// eachTopology gives a test a room, its node, and another node if there is one.
func eachTopology(t *testing.T, run subtest, config string, test func(t *testing.T, c *spanlab.Cluster, room string, owner, other *spanlab.Node)) {
	for routing, nodes := range map[string]int{"off": 1, "transparent": 2, "spanning": 2} {
		run(t, routing, func(t *testing.T) {
			c := startSigning(t, nodes, routing)
			room, owner, other, _ := c.Room(config)
			test(t, c, room, owner, other)
		})
	}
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

func TestAgentsAreModerated(t *testing.T) {
	eachTopology(t, simlab.Subtest, "", func(t *testing.T, c *spanlab.Cluster, room string, owner, other *spanlab.Node) {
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
	simlab.Run(t, func(t *testing.T) {
		c := startSigning(t, 1, "off")
		room, n, _, _ := c.Room("")
		ana := joinAndListen(t, c, n, n.AddPeer(room), agentlab.Microphone(t, "mic", 300))
		_, token := agentlab.Add(t, n.Fjord, room, `{"output":{"audioSampleRate":48000}}`)
		agentlab.Dial(t, n.Fjord, token)
		_, token = agentlab.Add(t, n.Fjord, room, `{}`)
		bot := agentlab.Connect(t, n.Fjord, token)
		for id := range strings.SplitSeq("abcdefgh", "") {
			bot.Speak(id, 800)
		}
		n.WaitLog(t, 2*agentlab.Limit, "An agent WebSocket was closed because its client does not read")
		roomShows(t, n, room, `"status":"disconnected"`)
		ana.Hears(t, "a", 800)
		bot.Hears(t, ana.Account.Peer.ID, 300)
	})
}

func TestAgentMovesUnderASharedName(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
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
	})
}
