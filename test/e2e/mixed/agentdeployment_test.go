package mixed

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// agentWorker is a registered worker of the agent "tutor".
type agentWorker struct {
	t          *testing.T
	ws         *websocket.Conn
	deployment string
}

func grantsToken(claims string) string {
	return testkit.SignJWT(grantsSecret, `{"alg":"HS256"}`, `{"iss":"key","sub":"ana","exp":4e9,`+claims+`}`)
}

func registerWorker(t *testing.T, n *spanlab.Node, deployment string) agentWorker {
	t.Helper()
	return registerWorkerWith(t, n, grantsToken(`"video":{"agent":true}`), deployment)
}

func registerWorkerWith(t *testing.T, n *spanlab.Node, token, deployment string) agentWorker {
	t.Helper()
	header := http.Header{"Authorization": {"Bearer " + token}}
	ws, _, err := websocket.Dial(t.Context(), "ws://"+n.Address+"/agent", &websocket.DialOptions{HTTPClient: n.Client(), HTTPHeader: header})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ws.CloseNow() })
	ws.SetReadLimit(-1)
	w := agentWorker{t, ws, deployment}
	w.send(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Register{Register: &lkpb.RegisterWorkerRequest{AgentName: "tutor", Deployment: deployment}}})
	w.read()
	return w
}

func (w agentWorker) send(m *lkpb.WorkerMessage) {
	w.t.Helper()
	data, _ := proto.Marshal(m)
	if err := w.ws.Write(w.t.Context(), websocket.MessageBinary, data); err != nil {
		w.t.Fatal(err)
	}
}

func (w agentWorker) read() *lkpb.ServerMessage {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second) // less than an ignored offer lasts
	defer cancel()
	var m lkpb.ServerMessage
	_, data, err := w.ws.Read(ctx)
	if err != nil || proto.Unmarshal(data, &m) != nil {
		w.t.Fatalf("the worker of the deployment %q gets no message: %v", w.deployment, err)
	}
	return &m
}

// takes expects the next job to be for a room.
func (w agentWorker) takes(room string) *lkpb.JobAssignment {
	w.t.Helper()
	job := w.read().GetAvailability().GetJob()
	w.send(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Availability{Availability: &lkpb.AvailabilityResponse{JobId: job.GetId(), Available: true}}})
	assignment := w.read().GetAssignment()
	job = assignment.GetJob()
	if job.GetRoom().GetName() != room || job.GetDeployment() != w.deployment {
		w.t.Fatalf("the worker of the deployment %q gets %v, want the room %s", w.deployment, job, room)
	}
	return assignment
}

func (l *grantsLab) twirp(method, room, body string) string {
	l.t.Helper()
	token := grantsToken(fmt.Sprintf(`"video":{"roomCreate":true,"roomAdmin":true,"room":%q}`, room))
	status, text := l.fetch(l.backend, "/twirp/livekit."+method, token, body)
	if status != http.StatusOK {
		l.t.Fatalf("%s: %d %s", method, status, text)
	}
	return text
}

func TestAgentDeployments(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		workers := []agentWorker{registerWorker(t, l.backend, ""), registerWorker(t, l.entry, "staging")}
		time.Sleep(2 * time.Second) // nodes exchange their workers every second
		for _, w := range workers {
			agent := fmt.Sprintf(`"agentName":"tutor","deployment":%q`, w.deployment)
			room := "created" + w.deployment
			l.twirp("RoomService/CreateRoom", room, fmt.Sprintf(`{"name":%q,"agents":[{%s}]}`, room, agent))
			w.takes(room)
			l.twirp("AgentDispatchService/CreateDispatch", room, fmt.Sprintf(`{"room":%q,%s}`, room, agent))
			w.takes(room)
			room = "joined" + w.deployment
			dialRTC(t, l.entry, grantsToken(fmt.Sprintf(`"video":{"roomJoin":true,"room":%q},"roomConfig":{"agents":[{%s}]}`, room, agent))).await("join")
			w.takes(room)
		}
		if l.routing == "transparent" { // its rooms end with their node
			return
		}
		l.restartAll(syscall.SIGKILL, time.Second)
		awaitSigning(t, l.Cluster, l.routing)
		list := l.twirp("AgentDispatchService/ListDispatch", "createdstaging", `{"room":"createdstaging"}`)
		if n := len(regexp.MustCompile(`"deployment": *"staging"`).FindAllString(list, -1)); n != 4 {
			t.Errorf("after a restart, %d of two dispatches and their jobs have the deployment: %s", n, list)
		}
	})
}
