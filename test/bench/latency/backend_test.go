//go:build bench && linux

package latency

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	pb "github.com/fjord-media/fjord/proto"
)

// api calls RoomService and dispatches an agent. On two nodes, the backend uses the first, and the
// worker and the participant that it changes use the second.
func api(t *trial) {
	r := t.room(2, publishers(2))
	jobs := startWorker(t, r.name)
	var assigned delays
	for i := range 7 {
		call := func(method, room, body string, values ...any) {
			t.put(delay, method+", ms", t.twirp("RoomService/"+method, room, fmt.Sprintf(body, values...)))
		}
		other := newName()
		call("CreateRoom", other, `{"name":%q}`, other)
		t.twirp("AgentDispatchService/CreateDispatch", other, fmt.Sprintf(`{"room":%q,"agent_name":%q,"metadata":%q}`, other, r.name, stamp(0)))
		assigned = jobs.await(i+1, 3*time.Second)
		call("ListParticipants", r.name, `{"room":%q}`, r.name)
		call("UpdateRoomMetadata", r.name, `{"room":%q,"metadata":%q}`, r.name, stamp(0))
		call("UpdateParticipant", r.name, `{"room":%q,"identity":"p1","metadata":%q}`, r.name, stamp(0))
		call("SendData", r.name, `{"room":%q,"data":"aGk="}`, r.name)
		call("MutePublishedTrack", r.name, `{"room":%q,"identity":"p1","track_sid":%q,"muted":true}`, r.name, r.microphone(1))
		t.check(r.clients[1].Mute(false))
	}
	t.put(delay, "CreateDispatch until the worker has its job, ms", assigned.median())
}

// serviceToken has the grants of a backend and of an agent's worker.
func serviceToken(room string) string {
	return testkit.SignJWT(secret, `{"alg":"HS256","typ":"JWT"}`, fmt.Sprintf(
		`{"iss":%q,"exp":4000000000,"video":{"room":%q,"roomAdmin":true,"roomCreate":true,"agent":true}}`, key, room))
}

// post returns the body of the response, and the milliseconds until it.
func (t *trial) post(node int, path, token, body string) ([]byte, float64) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	began := now()
	response, err := t.node(node).Post(ctx, path, token, "application/json", body)
	if err != nil {
		t.Fatal(err)
	}
	return response, now() - began
}

func (t *trial) twirp(method, room, body string) (ms float64) {
	_, ms = t.post(0, "/twirp/livekit."+method, serviceToken(room), body)
	return ms
}

// startWorker registers a worker that accepts each job, and collects the age of the jobs' metadata.
func startWorker(t *trial, agent string) *collector {
	ws := t.dial(1, "/agent?access_token="+serviceToken(""))
	ages, registered := &collector{}, make(chan struct{}, 1)
	receive(ws, func(m *lkpb.ServerMessage) {
		switch {
		case m.GetRegister() != nil:
			registered <- struct{}{}
		case m.GetAvailability() != nil:
			response := &lkpb.AvailabilityResponse{JobId: m.GetAvailability().GetJob().GetId(), Available: true, ParticipantIdentity: "agent"}
			ws.send(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Availability{Availability: response}})
		case m.GetAssignment() != nil:
			ages.add(age(m.GetAssignment().GetJob().GetMetadata()))
		}
	})
	ws.send(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Register{Register: &lkpb.RegisterWorkerRequest{AgentName: agent}}})
	wait.Receive(t, "the worker is registered", registered)
	time.Sleep(200 * time.Millisecond) // no response says when the other node knows the worker
	return ages
}

// fishjam has 20 peers without media, of which three update their metadata.
func fishjam(t *trial) {
	const peers, senders = 20, 3
	room, ages := newName(), &collector{}
	_, took := t.post(0, "/room", testkit.Token, fmt.Sprintf(`{"roomId":%q}`, room))
	t.put(delay, "Fishjam: POST /room, ms", took)
	var sockets []*socket
	for i := range peers {
		sockets = append(sockets, connectPeer(t, room, i, func(event string) {
			if _, at, ok := strings.Cut(event, `"at":"`); ok && i >= senders {
				ages.add(age(at))
			}
		}))
	}
	time.Sleep(300 * time.Millisecond) // keeps the work of the joins out of the figures
	load := t.meter()
	sent := repeat(10*senders, 2, func(i int) {
		sockets[i%senders].send(mediaEvent(fmt.Sprintf(`{"type":"updateEndpointMetadata","data":{"metadata":{"at":%q}}}`, stamp(0))))
	})
	cpu := load()
	d := ages.await((peers-senders)*sent, 2*time.Second)
	t.put(arrived, "Fishjam: 3 of 20 update metadata at 10 Hz, % that arrive", d.percentArrived())
	if len(d.finite()) > 0 {
		t.put(delay, "Fishjam: those that arrive, p95 ms", d.finite().p95())
	}
	t.put(untargeted, "Fishjam: % of a core", cpu)
}

func mediaEvent(event string) *pb.PeerMessage {
	return &pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: event}}}
}

// connectPeer returns after the peer's first media event, which is the response to its connect.
func connectPeer(t *trial, room string, i int, onEvent func(event string)) *socket {
	token := t.addPeer(room, i)
	ws, connected := t.dial(i, "/socket/peer/websocket"), make(chan struct{})
	markConnected := sync.OnceFunc(func() { close(connected) })
	receive(ws, func(m *pb.PeerMessage) {
		switch {
		case m.GetAuthenticated() != nil:
			ws.send(mediaEvent(`{"type":"connect","data":{"metadata":{}}}`))
		case m.GetMediaEvent() != nil:
			markConnected()
			onEvent(m.GetMediaEvent().GetData())
		}
	})
	ws.send(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: token}}})
	wait.Receive(t, "a Fishjam peer is connected", connected)
	return ws
}

// socket is a websocket with protobuf messages. Its errors fail the trial, until that has ended.
type socket struct {
	t    *trial
	conn *websocket.Conn
}

func (t *trial) dial(node int, path string) *socket {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, "ws://"+t.node(node).Address+path, &websocket.DialOptions{HTTPClient: t.node(node).HTTP})
	if err != nil {
		t.Fatal(err)
	}
	conn.SetReadLimit(-1)
	t.Cleanup(func() { _ = conn.CloseNow() })
	return &socket{t, conn}
}

func (s *socket) check(err error) {
	if s.t.Context().Err() == nil {
		s.t.check(err)
	}
}

func (s *socket) send(m proto.Message) {
	data, err := proto.Marshal(m)
	s.check(cmp.Or(err, s.conn.Write(s.t.Context(), websocket.MessageBinary, data)))
}

// receive passes each message to a handler, on a goroutine that ends with the trial.
func receive[M any, P interface {
	*M
	proto.Message
}](s *socket, handle func(P)) {
	var reader sync.WaitGroup
	s.t.Cleanup(reader.Wait)
	reader.Go(func() {
		for {
			m := P(new(M))
			_, data, readErr := s.conn.Read(s.t.Context())
			if err := cmp.Or(readErr, proto.Unmarshal(data, m)); err != nil {
				s.check(err)
				return
			}
			handle(m)
		}
	})
}
