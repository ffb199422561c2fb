package agents

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

var admin = auth.Claims{Video: auth.Grant{RoomAdmin: true, Room: "a"}}

// expect compares the states of all jobs that workers have got, after some seconds.
func (w *world) expect(seconds time.Duration, want ...string) {
	w.t.Helper()
	time.Sleep(seconds * time.Second)
	var got []string
	if w.eachJob(func(j *fakeJob) { got = append(got, j.state) }); !slices.Equal(got, want) {
		w.t.Fatalf("the jobs are %q, want %q", got, want)
	}
}

func (w *world) expectFailures(want ...dispatch.Cause) {
	w.t.Helper()
	var got []dispatch.Cause
	for i := range w.nodes {
		registry := prometheus.NewRegistry()
		registry.MustRegister(w.node(i).agents.failures)
		families, _ := registry.Gather()
		for _, m := range families[0].GetMetric() {
			for range int(m.GetCounter().GetValue()) {
				got = append(got, dispatch.Cause(m.GetLabel()[0].GetValue()))
			}
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("counted %q, want %q", got, want)
	}
}

func TestAnotherWorkerGetsTheJob(t *testing.T) {
	for _, c := range []struct {
		first   fakeWorker
		seconds time.Duration
		cause   dispatch.Cause
		jobs    []string
	}{
		{fakeWorker{fault: "refuses"}, 4, dispatch.Refused, nil},
		{fakeWorker{fault: "is silent"}, 14, dispatch.NoResponse, nil},
		{fakeWorker{identity: "a\nb"}, 4, dispatch.NotAssigned, nil},
		{fakeWorker{fault: "never joins"}, 40, dispatch.NotJoined, []string{"terminated"}},
		{fakeWorker{fault: "fails"}, 7, dispatch.JobFailed, []string{"failed"}},
		{fakeWorker{identity: "assistant"}, 30, dispatch.JobLost, []string{"killed"}},
	} {
		t.Run(string(c.cause), func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				first := w.add(1, c.first)
				w.add(1, fakeWorker{fault: "is full"})
				w.add(2, fakeWorker{load: 0.5, identity: "assistant"})
				w.expect(3)
				if w.create("a"); c.cause == dispatch.JobLost {
					time.AfterFunc(5*time.Second, first.kill)
				}
				w.expect(c.seconds, append(c.jobs, "running")...)
				w.expect(100, append(c.jobs, "running")...)
				w.expectFailures(c.cause)
			})
		})
	}
}

func TestJobOutlastsAllNodesAndIsNotRepeated(t *testing.T) {
	for _, reason := range []room.Disconnect{room.Left, room.Removed} {
		simulate(t, 0, func(w *world) {
			w.create("a")
			w.expect(60)
			w.add(0, fakeWorker{})
			w.expect(5, "running")
			w.eachJob(func(j *fakeJob) { // a full reconnect
				j.disconnect(room.Left)
				w.after(10*time.Second, j.join)
			})
			for _, state := range []string{"running", "finished"} {
				for i := range w.nodes {
					w.restart(i)
				}
				w.expect(200, state)
				w.eachJob(func(j *fakeJob) { j.end("finished", reason) })
			}
			w.expectFailures()
		})
	}
}

func TestFirstJobToJoinStays(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.add(1, fakeWorker{fault: "never joins"})
		w.create("a")
		w.expect(80, "stuck", "stuck", "stuck")
		w.locked(func() {
			w.jobs[0].state = "running"
			w.jobs[0].join()
		})
		w.expect(3, "running", "terminated", "terminated")
		w.expect(400, "running", "terminated", "terminated")
	})
}

func TestOrphanIsReplaced(t *testing.T) {
	for seconds, want := range map[time.Duration][]string{3: {"left"}, 14: {"left", "running"}, 25: {"left"}} {
		simulate(t, 0, func(w *world) {
			f := w.add(1, fakeWorker{})
			w.create("a")
			w.expect(5, "running")
			w.add(2, fakeWorker{})
			f.stop()
			w.expect(seconds, "running")
			w.eachJob(func(j *fakeJob) { j.end("left", room.Left) })
			w.expect(60, want...)
		})
	}
}

func TestRetriesEnd(t *testing.T) {
	for _, c := range []struct {
		fault  string
		policy lkpb.JobRestartPolicy
		jobs   int
	}{{"fails", 0, dispatch.MaxFailures}, {"fails", lkpb.JobRestartPolicy_JRP_NEVER, 1}, {"declines", 0, 0}} {
		simulate(t, 0, func(w *world) {
			w.add(1, fakeWorker{fault: c.fault})
			w.create("a", &lkpb.RoomAgentDispatch{RestartPolicy: c.policy})
			time.Sleep(2 * time.Minute)
			w.add(2, fakeWorker{})
			w.expect(60, slices.Repeat([]string{"failed"}, c.jobs)...)
		})
	}
}

func TestBurstIsSpread(t *testing.T) {
	simulate(t, 0, func(w *world) {
		workers := []*fakeWorker{w.add(0, fakeWorker{}), w.add(1, fakeWorker{load: 0.1}), w.add(2, fakeWorker{load: 0.2})}
		w.expect(3)
		for i := range 300 {
			w.create(fmt.Sprint("room", i))
		}
		w.expect(20, slices.Repeat([]string{"running"}, 300)...)
		counts := map[*fakeWorker]int{}
		w.eachJob(func(j *fakeJob) { counts[j.worker]++ })
		for i, f := range workers {
			if counts[f] < 75 {
				w.t.Errorf("worker %d has %d of 300 jobs", i, counts[f])
			}
		}
	})
}

func TestRecreatedRoomWaitsForItsAgent(t *testing.T) {
	simulate(t, 0, func(w *world) {
		agent := &lkpb.RoomAgentDispatch{AgentName: "tutor"}
		f := w.add(1, fakeWorker{agent: "tutor"})
		w.create("a", agent)
		w.expect(5, "running")
		w.eachJob(func(j *fakeJob) {
			delete(w.rooms, "a")
			w.after(8*time.Second, j.join)
		})
		creator := rooms.Rooms{Service: w.api().Rooms.Service, Recreates: true}
		_, _ = creator.Ensure(w.t.Context(), room.IDOfName("", "a"), &lkpb.CreateRoomRequest{Name: "a", Agents: []*lkpb.RoomAgentDispatch{agent}})
		w.expect(60, "running")
		f.kill()
		w.add(1, fakeWorker{agent: "tutor"})
		w.expect(30, "killed", "running")
	})
}

func TestDispatchService(t *testing.T) {
	for fault, end := range map[string]string{"": "terminated", "stays": "removed"} {
		simulate(t, 0, func(w *world) {
			t, ctx, api := w.t, w.t.Context(), w.api()
			w.add(1, fakeWorker{agent: "tutor", fault: fault})
			w.add(1, fakeWorker{})
			w.create("a", &lkpb.RoomAgentDispatch{AgentName: "tutor", Metadata: "first"})
			w.expect(5, "running")
			_, _ = api.create(ctx, admin, &lkpb.CreateAgentDispatchRequest{Room: "a", AgentName: "tutor", Metadata: "second"})
			w.expect(5, "running", "running")
			w.restart(1)
			list, _ := api.list(ctx, admin, &lkpb.ListAgentDispatchRequest{Room: "a"})
			for i, metadata := range []string{"first", "second"} {
				d, err := api.delete(ctx, admin, &lkpb.DeleteAgentDispatchRequest{Room: "a", DispatchId: list.AgentDispatches[i].Id})
				if err != nil || d.State.Jobs[0].Metadata != metadata || d.State.Jobs[0].State.Status != lkpb.JobStatus_JS_RUNNING {
					t.Fatal(d, err)
				}
			}
			w.expect(7, end, end)
			w.expect(400, end, end)
			r, _ := api.Rooms.Service.Get(ctx, "a")
			if left := dispatch.Read(r); len(left.Dispatches)+len(left.Jobs) > 0 {
				t.Errorf("records are left: %+v", left)
			}
		})
	}
}

func TestDispatchServiceRefuses(t *testing.T) {
	simulate(t, 0, func(w *world) {
		ctx, api := w.t.Context(), w.api()
		gives := func(want twirp.Code) func(any, error) {
			return func(_ any, err error) {
				if w.t.Helper(); twirp.CodeOf(err) != want {
					w.t.Errorf("got %v, want %v", err, want)
				}
			}
		}
		valid := &lkpb.CreateAgentDispatchRequest{Room: "a"}
		gives(twirp.Unauthenticated)(api.create(ctx, auth.Claims{Video: auth.JoinGrant("a", nil)}, valid))
		gives(twirp.Unauthenticated)(api.list(ctx, admin, &lkpb.ListAgentDispatchRequest{Room: "b"}))
		gives(twirp.InvalidArgument)(api.create(ctx, admin, &lkpb.CreateAgentDispatchRequest{Room: "a", Metadata: strings.Repeat("x", 513<<10)}))
		gives(twirp.NotFound)(API{Rooms: api.Rooms}.create(ctx, admin, valid))
		for range rooms.MaxAgents - 1 {
			if _, err := api.create(ctx, admin, valid); err != nil {
				w.t.Fatal(err)
			}
		}
		gives(twirp.ResourceExhausted)(api.create(ctx, admin, valid))
		gives(twirp.NotFound)(api.delete(ctx, admin, &lkpb.DeleteAgentDispatchRequest{Room: "a"}))
	})
}

func TestEndedDispatchesMakeSpace(t *testing.T) {
	for metadata, count := range map[string]int{"": 2 * rooms.MaxAgents, strings.Repeat("x", 512<<10): 6} {
		simulate(t, 0, func(w *world) {
			t, ctx, api := w.t, w.t.Context(), w.api()
			var ids []string
			for i := range count {
				d, err := api.create(ctx, admin, &lkpb.CreateAgentDispatchRequest{Room: "a", Metadata: metadata})
				if err != nil {
					t.Fatal(i, err)
				}
				if ids = append(ids, d.Id); i == 0 { // the oldest still waits for a worker
					continue
				}
				if err := api.change(ctx, "a", dispatch.Job{ID: "AJ_" + d.Id, Dispatch: d.Id, State: dispatch.Done}.Store()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Millisecond)
			}
			r, _ := api.Rooms.Service.Get(ctx, "a")
			if left := dispatch.Read(r); left.Dispatch(ids[0]) == nil || left.Dispatch(ids[1]) != nil || left.Dispatch(ids[len(ids)-2]) == nil {
				t.Errorf("the wrong ones are among the %d dispatches", len(left.Dispatches))
			}
		})
	}
}
