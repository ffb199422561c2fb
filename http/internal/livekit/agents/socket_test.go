package agents

import (
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

var registration = wire(&lkpb.RegisterWorkerRequest{})

func TestOnlyWorkersMayConnect(t *testing.T) {
	for _, grant := range []auth.Grant{{RoomAdmin: true}, auth.JoinGrant("a", &lkpb.ParticipantPermission{Agent: true})} {
		token, _ := testKeys.Sign(auth.Claims{Caller: project.Caller{Key: "key"}, Video: grant}, time.Minute)
		response := httptest.NewRecorder()
		open(t, nil, nil).Handler(nil, nil)(response, httptest.NewRequest(http.MethodGet, "/agent?access_token="+token, nil))
		if response.Code != http.StatusUnauthorized {
			t.Errorf("%+v gives %d", grant, response.Code)
		}
	}
}

func TestRefusalsNameTheirCause(t *testing.T) {
	simulate(t, 0, func(w *world) {
		s := w.node(0).agents
		refused := func(want string, messages ...[]byte) {
			p := newPipe()
			for _, m := range messages {
				p.in <- m
			}
			go s.serve(w.actors.Context(), p, project.Caller{Key: "key"})
			if got := <-p.closed; !strings.Contains(got, want) {
				w.t.Errorf("closed with %q, want %q", got, want)
			}
		}
		refused("in time")
		refused("malformed", []byte{0xff})
		refused("register first", wire(&lkpb.UpdateWorkerStatus{}))
		refused("only once", registration, registration)
		refused("JT_PUBLISHER is not supported", wire(&lkpb.RegisterWorkerRequest{Type: lkpb.JobType_JT_PUBLISHER}))
		refused("agent name", wire(&lkpb.RegisterWorkerRequest{AgentName: strings.Repeat("x", 257)}))
		for p := newPipe(); s.workers.add(&worker{id: newID(), socket: p}, nil) == nil; {
			<-p.out
		}
		refused("limit of 1000 workers", registration)
	})
}

func exchange(t *testing.T, messages ...[]byte) *pipe {
	p := newPipe()
	x := session{Service: open(t, nil, nil), socket: p, registered: func() {}}
	defer x.end()
	for _, m := range messages {
		if err := x.receive(m); err != nil && len(err.Error()) > 123 {
			t.Errorf("%q does not fit into a close frame", err)
		}
	}
	if roster, err := json.Marshal(x.workers.roster()); err != nil || len(roster) > 4<<10 {
		t.Errorf("the roster has %d bytes: %v", len(roster), err)
	}
	return p
}

func TestPing(t *testing.T) {
	var m lkpb.ServerMessage
	if err := proto.Unmarshal(<-exchange(t, wire(&lkpb.WorkerPing{Timestamp: 7})).out, &m); err != nil || m.GetPong().GetLastTimestamp() != 7 {
		t.Error(&m, err)
	}
}

func FuzzWorker(f *testing.F) {
	f.Add(registration, wire(&lkpb.UpdateWorkerStatus{Load: float32(math.NaN())}))
	f.Add(registration, wire(&lkpb.UpdateWorkerStatus{Load: float32(math.Inf(1))}))
	f.Add(registration, wire(&lkpb.UpdateJobStatus{Status: lkpb.JobStatus_JS_FAILED, Error: strings.Repeat("é", 3000)}))
	f.Add(registration, wire(&lkpb.AvailabilityResponse{JobId: "AJ_1", Available: true}))
	f.Fuzz(func(t *testing.T, first, second []byte) { exchange(t, first, second) })
}
