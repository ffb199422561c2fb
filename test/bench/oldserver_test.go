//go:build bench && linux

package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rooms/roomstore"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	pb "github.com/fjord-media/fjord/proto"
)

const (
	oldRoom        = "lobby"
	oldPart        = "part_2026-12-26 01:02:03.000000Z"
	heldOffer      = "v=0\r\nc=IN IP4 127.0.0.1\r\nm=audio 4000 RTP/AVP 0\r\na=sendonly\r\n"
	oldCostLimit   = 2    // times the cost at a tenth of the size
	oldStartLimit  = 15   // the same for a start, which would take 10 times as long if it had no fixed costs
	oldMemberLimit = 5000 // bytes
)

// oldServer has the stored data of a server that has been in use for long.
type oldServer struct {
	*testkit.Fjord
	t                           *testing.T
	members, recordings, trunks int
	env                         map[string]string
}

func newOldServer(t *testing.T, members, recordings, trunks int) *oldServer {
	t.Helper()
	s := &oldServer{t: t, members: members, recordings: recordings, trunks: trunks, env: map[string]string{
		"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_LOG_LEVEL": "warning", "FJ_SECRET_KEY_BASE": rand.Text() + rand.Text() + rand.Text(),
		"FJ_JOIN_KEY": testkit.JoinKey, "FJ_COMPONENTS_USED": "sip recording", "FJ_SIP_DIAL_IN": "true", "FJ_SIP_IP": "127.0.0.1",
	}}
	s.start(nil)
	s.request(http.MethodPost, "/room", `{"roomId":"`+oldRoom+`","persistent":true}`, http.StatusCreated)
	for i := range trunks {
		s.request(http.MethodPost, "/telephony/trunk", fmt.Sprintf(`{"direction":"inbound","numbers":["+1 (202) 555-%04d"],"allowedAddresses":["0.0.0.0/0"]}`, i), http.StatusCreated)
		s.request(http.MethodPost, "/telephony/rule", fmt.Sprintf(`{"roomId":%q,"numbers":["+1202555%04d"]}`, oldRoom, i), http.StatusCreated)
	}
	s.Stop(t)
	s.storeMembers()
	s.storeRecordings()
	return s
}

func (s *oldServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *oldServer) start(more map[string]string) {
	s.env["FJ_SIP_PORT"] = testkit.FreePortText(s.t)
	env := maps.Clone(s.env)
	maps.Copy(env, more)
	s.Fjord = testkit.StartFjord(s.t, testkit.FjordOptions{Env: env})
	testkit.Within(s.t, 10*time.Minute, "the node is ready", func() bool { return s.Exited() || s.Ready() })
	if s.Exited() {
		s.t.Fatal("the node has exited at its start")
	}
}

func (s *oldServer) request(method, path, body string, want int) {
	s.t.Helper()
	if status, text, err := s.Do(method, path, body); status != want {
		s.t.Fatalf("%s %s: %d %s %v", method, path, status, text, err)
	}
}

// storeMembers applies the rules for a join token, a connection and its end to each room of the state file.
func (s *oldServer) storeMembers() {
	store, err := statestore.Open(statestore.Options{Base: s.env["FJ_RESOURCES_BASE_PATH"], Logger: slog.New(slog.DiscardHandler)})
	s.must(err)
	disk := roomstore.Rooms{Store: store}
	rooms, err := disk.Local()
	s.must(err)
	for _, stored := range rooms {
		e := roomrecord.Edit{
			Record: &roomrecord.Record{ID: stored.ID},
			Clock:  &roomrecord.Clock{Node: roomrecord.Local}, Now: time.Now(),
		}
		e.Restore(stored)
		for i := range s.members {
			who := room.Identity{Subject: fmt.Sprint("visitor", i), Attributes: `{"name":"A former visitor"}`}
			p, err := e.AddPeer(string(room.NewID()), room.PeerConfig{Type: room.PeerWebRTC, Identity: who, Issued: e.Now.UnixMilli()})
			s.must(err)
			e.TakeReport(p.ID, e.Entry(p.ID).Presence.Next(e.Stamp(), roomrecord.Local, "", e.Now))
			e.TakeReport(p.ID, e.Entry(p.ID).Presence.After(room.PeerDisconnected{Reason: room.Left}, ""))
			e.Effects = roomrecord.Effects{}
		}
		disk.Replace(stored.ID, e.Export())
	}
	s.must(errors.Join(store.Sync(s.t.Context()), store.Close(s.t.Context())))
}

// storeRecordings gives each recording a room of its own, and five files in both folders.
func (s *oldServer) storeRecordings() {
	for i := range s.recordings {
		kept := filepath.Join(s.env["FJ_RESOURCES_BASE_PATH"], recording.KeptFolder, fmt.Sprint("meeting", i), oldPart)
		linked := strings.Replace(kept, recording.KeptFolder, recording.Folder, 1)
		s.must(errors.Join(os.MkdirAll(kept, 0o755), os.MkdirAll(linked, 0o755), os.WriteFile(filepath.Join(kept, "report.json"), nil, 0o644)))
		for _, name := range []string{"a.mp4", "b.mp4", "c.ogg", "d.ogg"} {
			s.must(os.Link(filepath.Join(kept, "report.json"), filepath.Join(kept, name)))
		}
		s.must(os.Link(filepath.Join(kept, "report.json"), filepath.Join(linked, "report.json")))
	}
}

// join alternates between a former visitor and a new one. Neither negotiates media, whose cost would hide the room's.
func (s *oldServer) join(i int) {
	subject := fmt.Sprint("visitor", i*7919%s.members)
	if i%2 == 1 {
		subject = rand.Text()
	}
	claims := fmt.Sprintf(`{"room":%q,"sub":%q,"iat":%d,"exp":%d}`, oldRoom, subject, time.Now().Unix(), time.Now().Unix()+600)
	token := testkit.SignJWT(testkit.JoinKey, `{"alg":"HS256","typ":"JWT"}`, claims)
	request, err := proto.Marshal(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: token}}})
	s.must(err)
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	socket, _, err := websocket.Dial(ctx, s.API+"/socket/peer/websocket", nil)
	s.must(err)
	s.must(socket.Write(ctx, websocket.MessageBinary, request))
	_, frame, err := socket.Read(ctx)
	var response pb.PeerMessage
	s.must(errors.Join(err, proto.Unmarshal(frame, &response)))
	if response.GetAuthenticated() == nil {
		s.t.Fatalf("the join gets %v", &response)
	}
	s.must(socket.Close(websocket.StatusNormalClosure, ""))
}

func (s *oldServer) call(i int) {
	caller := telephone.NewCaller(s.t, "127.0.0.1:"+s.env["FJ_SIP_PORT"], fmt.Sprint("+1555", i), fmt.Sprintf("1202555%04d", i*7%s.trunks))
	defer caller.Close()
	if status := caller.Request("INVITE", heldOffer).Status(); status != http.StatusOK {
		s.t.Fatalf("the call gets %d", status)
	}
	caller.Request("BYE", "")
}

func (s *oldServer) readRecording(i int) {
	s.request(http.MethodGet, fmt.Sprintf("/local-recording/meeting%d/%s", i*7919%s.recordings, url.PathEscape(oldPart)), "", http.StatusOK)
}

func (s *oldServer) listRecordings(int) {
	s.request(http.MethodGet, "/local-recording?limit=12", "", http.StatusOK)
}

// TestBenchOldServer compares the CPU time of two servers, one of which has stored ten times as much.
func TestBenchOldServer(t *testing.T) {
	small, large := newOldServer(t, 10_000, 3000, 100), newOldServer(t, 100_000, 30_000, 1000)
	for _, routing := range []string{"single server", "transparent", "spanning"} {
		fmt.Println(routing)
		for _, s := range []*oldServer{small, large} {
			var env map[string]string
			if routing != "single server" {
				env = testkit.NewCluster(t).Env
				env["FJ_DIST_NODE_NAME"], env["FJ_ROOM_ROUTING"] = "fjord@localhost", routing
			}
			s.start(env)
		}
		compareOld(t, "start", cpuTime(t, small.Pid), cpuTime(t, large.Pid), oldStartLimit)
		measureOld(t, "join and leave", small, large, 200, oldCostLimit, (*oldServer).join)
		measureOld(t, "incoming call into the room", small, large, 30, oldCostLimit, (*oldServer).call)
		measureOld(t, "GET of one recording", small, large, 300, oldCostLimit, (*oldServer).readRecording)

		each := (rss(t, large.Pid) - rss(t, small.Pid)) / (large.members - small.members)
		row("  memory per member", fmt.Sprintf("%d B", each), fmt.Sprintf("≤ %d B", oldMemberLimit))
		if each > oldMemberLimit {
			t.Errorf("%s: a member takes %d bytes", routing, each)
		}
		if routing == "single server" {
			measureOld(t, "page of all recordings", small, large, 1, oldStartLimit, (*oldServer).listRecordings)
		}
		small.Stop(t)
		large.Stop(t)
	}
}

// measureOld alternates between the servers, because a machine's speed drifts. The first turn is not counted.
func measureOld(t *testing.T, what string, small, large *oldServer, perTurn int, limit float64, do func(*oldServer, int)) {
	t.Helper()
	const turns = 5
	var cpu [2]time.Duration
	for turn := range turns + 1 {
		for at, s := range []*oldServer{small, large} {
			before := cpuTime(t, s.Pid)
			for i := range perTurn {
				do(s, turn*perTurn+i)
			}
			if turn > 0 {
				cpu[at] += (cpuTime(t, s.Pid) - before) / time.Duration(turns*perTurn)
			}
		}
	}
	compareOld(t, what, cpu[0], cpu[1], limit)
}

func compareOld(t *testing.T, what string, small, large time.Duration, limit float64) {
	t.Helper()
	ratio := float64(large) / float64(small)
	row(fmt.Sprintf("  %s: %s, %s", what, millis(small), millis(large)), fmt.Sprintf("%.2f times", ratio), fmt.Sprintf("≤ %g", limit))
	if ratio > limit {
		t.Errorf("%s: ten times the data cost %.2f times the CPU time", what, ratio)
	}
}
