package mixed

// What the end of a room does to the jobs of its agents, and to their tokens.

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const shortLivedRoom = `{"name":"talk","emptyTimeout":8,"departureTimeout":2,"agents":[{"agentName":"tutor"}]}`

// jobLab has the worker of the agent "tutor" at its last node.
type jobLab struct {
	*tenantLab
	key    tenantKey
	worker agentWorker
}

func withJobs(t *testing.T, modes map[string]int, test func(*testing.T, *jobLab)) {
	t.Helper()
	for mode, nodes := range modes {
		t.Run(mode, func(t *testing.T) {
			withServices(t, nodes, mode, map[string]string{"FJ_RESTART_IN_PLACE": "false"}, func(t *testing.T, services *serviceLab) {
				l := &jobLab{tenantLab: &tenantLab{serviceLab: services}, key: tenantKey{"key", sampleSecret}}
				l.register(l.Nodes[nodes-1])
				test(t, l)
			})
		})
	}
}

func (l *jobLab) register(n *spanlab.Node) {
	l.t.Helper()
	l.worker = registerWorkerWith(l.t, n, l.key.sign(`"agent":true`, ""), "")
}

// open creates the room "talk", which ends by itself, and returns the job for it.
func (l *jobLab) open() *lkpb.JobAssignment {
	l.t.Helper()
	l.call(l.running()[0], l.key, "RoomService/CreateRoom", shortLivedRoom, http.StatusOK)
	return l.worker.takes("talk")
}

func (l *jobLab) hasRoom() bool {
	l.t.Helper()
	return strings.Contains(l.call(l.running()[0], l.key, "RoomService/ListRooms", `{}`, http.StatusOK), `"talk"`)
}

func (l *jobLab) awaitTermination(job *lkpb.JobAssignment) {
	l.t.Helper()
	testkit.Within(l.t, time.Minute, "the room ends", func() bool { return !l.hasRoom() })
	if got := l.worker.read(); got.GetTermination().GetJobId() != job.Job.Id {
		l.t.Fatalf("the worker gets %v, want the termination of %s", got, job.Job.Id)
	}
}

func (l *jobLab) refusesAll(tokens ...string) {
	l.t.Helper()
	for _, n := range l.running() {
		for _, token := range tokens {
			l.refusesSocket(n, "/rtc", token, http.StatusUnauthorized)
			l.expect(n.As(token), apiRequest{http.MethodGet, "/rtc/validate", ""}, http.StatusUnauthorized)
			l.publish(n, token, http.StatusUnauthorized)
		}
	}
}

func TestJobEndsWithItsRoom(t *testing.T) {
	withJobs(t, map[string]int{standalone: 1, "transparent": 2, "spanning": 2}, func(t *testing.T, l *jobLab) {
		late := l.open()
		guest := l.key.sign(`"roomJoin":true,"room":"talk"`, fmt.Sprintf(`,"sub":"ana","nbf":%d`, time.Now().Unix()))
		l.awaitTermination(late)
		l.refusesAll(late.Token)

		l.unregister()
		l.call(l.Nodes[0], l.key, "RoomService/CreateRoom", shortLivedRoom, http.StatusOK)
		l.register(append(l.Others(l.nodeOf("talk")), l.Nodes[0])[0]) // not at the room's node, if there is another
		joined := l.worker.takes("talk")
		l.refusesAll(late.Token)
		agent := dialRTC(t, l.Nodes[0], joined.Token)
		refreshed := agent.await("refresh_token").GetRefreshToken()
		agent.await("leave")
		l.awaitTermination(joined)
		l.refusesAll(late.Token, joined.Token, refreshed)

		l.stopAll(syscall.SIGKILL)
		l.launch(l.Nodes...)
		l.refusesAll(late.Token, joined.Token, refreshed)
		if l.hasRoom() {
			t.Error("a job has created its room again")
		}

		dialRTC(t, l.Nodes[0], guest).await("join")
		l.refusesAll(late.Token, joined.Token, refreshed)
		dialRTC(t, l.Nodes[0], refreshed+"&reconnect=1&sid=PA_earlier").leaves(lkpb.DisconnectReason_ROOM_DELETED)
	})
}

// A token of the same second outlasts the revocation of DeleteRoom.
func TestJobEndsWithTheDeletionOfItsRoom(t *testing.T) {
	withJobs(t, map[string]int{standalone: 1, "transparent": 2, "spanning": 2}, func(_ *testing.T, l *jobLab) {
		job := l.open()
		l.call(l.Nodes[len(l.Nodes)-1], l.key, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
		l.refusesAll(job.Token)
		l.awaitTermination(job)
	})
}

func TestJobOutlastsTheNodeOfItsRoom(t *testing.T) {
	for name, lose := range map[string]func(*jobLab, *spanlab.Node){
		"crash": func(l *jobLab, n *spanlab.Node) {
			n.Signal(l.t, syscall.SIGKILL)
			n.WaitExit(l.t, spanlab.Limit)
		},
		"drain": func(l *jobLab, n *spanlab.Node) {
			l.expect(n.Fjord, apiRequest{http.MethodPost, "/drain", `{"stay":true,"timeout":1}`}, http.StatusAccepted)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withJobs(t, map[string]int{"transparent": 2}, func(t *testing.T, l *jobLab) {
				job := l.open()
				owner := l.nodeOf("talk")
				other := l.Others(owner)[0]
				dialRTC(t, other, l.key.joinToken("talk", "ana")).await("join")
				refreshed := dialRTC(t, other, job.Token).await("refresh_token").GetRefreshToken()

				lose(l, owner)
				testkit.Within(t, time.Minute, "the room is lost", func() bool { return other.Status(http.MethodGet, "/room/talk", "") == http.StatusNotFound })
				l.register(other)
				agent := dialRTC(t, other, refreshed)
				inSuccessor := agent.await("refresh_token").GetRefreshToken()

				agent.await("leave")
				l.awaitTermination(job)
				l.refusesAll(job.Token, refreshed, inSuccessor)
			})
		})
	}
}

func TestJobEndsWithARoomThatWasRestored(t *testing.T) {
	withJobs(t, map[string]int{standalone: 1, "spanning": 2}, func(t *testing.T, l *jobLab) {
		l.call(l.Nodes[0], l.key, "RoomService/CreateRoom", `{"name":"talk","emptyTimeout":25,"agents":[{"agentName":"tutor"}]}`, http.StatusOK)
		job := l.worker.takes("talk")
		l.stopAll(syscall.SIGTERM)
		l.launch(l.Nodes...)
		l.register(l.Nodes[0])

		agent := dialRTC(t, l.Nodes[0], job.Token)
		if got := agent.await("join").GetJoin().GetRoom().GetSid(); got != job.Job.Room.Sid {
			t.Errorf("the job of %s joins %s", job.Job.Room.Sid, got)
		}
		l.awaitTermination(job)
		l.refusesAll(job.Token)
	})
}

// Each node owns one of the rooms, and each has the worker in turn.
func TestReportsCrossBetweenReleases(t *testing.T) {
	t.Parallel()
	l := &jobLab{tenantLab: &tenantLab{serviceLab: newServiceLab(t, 2, "transparent", nil)}}
	l.Nodes[0].Binary = testkit.ReleaseBinary(t)
	l.launch(l.Nodes...)
	var alpha clinic
	l.manage(http.MethodPost, "/project", `{"name":"alpha"}`, &alpha)
	l.key = tenantKey(alpha.Key)

	roomOf := map[*spanlab.Node]string{}
	for i := 0; len(roomOf) < len(l.Nodes); i++ {
		name := fmt.Sprint("talk", i)
		if i == 30 {
			t.Fatal("one node gets all rooms")
		}
		l.call(l.Nodes[i%2], l.key, "RoomService/CreateRoom", fmt.Sprintf(`{"name":%q}`, name), http.StatusOK)
		roomOf[l.nodeOf(alpha.ID+"--"+name)] = name
	}

	for _, n := range l.Nodes {
		l.register(n)
		name := roomOf[l.Others(n)[0]]
		backend := l.key.backend(n, name)
		l.expect(backend, liveKitRequest("AgentDispatchService/CreateDispatch", fmt.Sprintf(`{"room":%q,"agentName":"tutor"}`, name)), http.StatusOK)

		failed := &lkpb.UpdateJobStatus{JobId: l.worker.takes(name).Job.Id, Status: lkpb.JobStatus_JS_FAILED}
		l.worker.send(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_UpdateJob{UpdateJob: failed}})
		dialRTC(t, n, l.worker.takes(name).Token).await("join")
		l.unregister()
	}
}

// unregister closes the worker's websocket in an orderly way.
func (l *jobLab) unregister() {
	l.t.Helper()
	if err := l.worker.ws.Close(websocket.StatusNormalClosure, ""); err != nil {
		l.t.Fatal(err)
	}
}
