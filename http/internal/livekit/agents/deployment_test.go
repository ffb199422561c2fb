package agents

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// expectDeployments compares the deployments of each running job and its worker, after some seconds.
func (w *world) expectDeployments(seconds time.Duration, want ...string) {
	w.t.Helper()
	time.Sleep(seconds * time.Second)
	var got []string
	w.eachJob(func(j *fakeJob) {
		if j.state == "running" {
			got = append(got, j.Deployment+">"+j.worker.deployment)
		}
	})
	slices.Sort(got)
	if !slices.Equal(got, want) {
		w.t.Fatalf("the jobs are %q, want %q", got, want)
	}
}

func TestJobsStayInTheirDeployment(t *testing.T) {
	for _, name := range []string{"tutor", ""} {
		simulate(t, 0, func(w *world) {
			w.add(1, fakeWorker{agent: name, deployment: "staging"})
			w.add(2, fakeWorker{agent: name, load: 0.1})
			time.Sleep(2 * time.Second)
			for i := range 5 {
				w.create(fmt.Sprint("staging", i), &lkpb.RoomAgentDispatch{AgentName: name, Deployment: "staging"})
				if name == "" {
					w.create(fmt.Sprint("production", i))
				} else {
					w.create(fmt.Sprint("production", i), &lkpb.RoomAgentDispatch{AgentName: name})
				}
			}
			w.expectDeployments(5, slices.Concat(slices.Repeat([]string{">"}, 5), slices.Repeat([]string{"staging>staging"}, 5))...)
		})
	}
}

func TestDeploymentOutlastsATakeover(t *testing.T) {
	simulate(t, 0, func(w *world) {
		t, ctx, api := w.t, w.t.Context(), w.api()
		w.add(1, fakeWorker{agent: "tutor"})
		first := w.add(2, fakeWorker{agent: "tutor", deployment: "staging", load: 0.5})
		time.Sleep(2 * time.Second)
		w.create("a", &lkpb.RoomAgentDispatch{AgentName: "tutor", Deployment: "staging"})
		created, err := api.create(ctx, admin, &lkpb.CreateAgentDispatchRequest{Room: "a", AgentName: "tutor", Deployment: "staging"})
		if err != nil || created.Deployment != "staging" {
			t.Fatal(created, err)
		}
		w.expectDeployments(5, "staging>staging", "staging>staging")
		w.restart(0)
		first.kill()
		w.add(0, fakeWorker{agent: "tutor", deployment: "staging", load: 0.5})
		w.expectDeployments(40, "staging>staging", "staging>staging")
		list, _ := api.list(ctx, admin, &lkpb.ListAgentDispatchRequest{Room: "a"})
		for i := range 2 {
			if d := list.AgentDispatches[i]; d.Deployment != "staging" || d.State.Jobs[0].Deployment != "staging" {
				t.Errorf("listed %v", d)
			}
		}
		_, err = api.create(ctx, admin, &lkpb.CreateAgentDispatchRequest{Room: "a", Deployment: strings.Repeat("x", livekit.MaxName+1)})
		if err == nil {
			t.Error("a deployment may have any length")
		}
	})
}

func TestDispatchWaitsForItsDeployment(t *testing.T) {
	simulate(t, 0, func(w *world) {
		var log strings.Builder
		w.node(0).agents.warnings = logx.NewRepeats(slog.New(slog.NewTextHandler(&log, nil)))
		w.add(1, fakeWorker{agent: "tutor", deployment: "staging"})
		w.add(1, fakeWorker{deployment: "staging"})
		w.add(2, fakeWorker{agent: "notes"})
		time.Sleep(2 * time.Second)

		w.create("named", &lkpb.RoomAgentDispatch{AgentName: "tutor"})
		w.create("without agents")
		w.create("for staging", &lkpb.RoomAgentDispatch{AgentName: "notes", Deployment: "staging"})
		w.expectDeployments(60)
		if !strings.Contains(log.String(), "no worker with its agent name and deployment") {
			w.t.Errorf("the log is %q", log.String())
		}

		w.add(2, fakeWorker{agent: "tutor"})
		w.expectDeployments(5, ">")
	})
}

// An owner of release 0.5.0 offers a job to any worker of the name.
func TestWorkersNodeChecksTheDeployment(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.add(1, fakeWorker{agent: "tutor", deployment: "staging"})
		w.add(2, fakeWorker{agent: "tutor", fault: "is full"})
		time.Sleep(2 * time.Second)
		w.create("a", &lkpb.RoomAgentDispatch{AgentName: "tutor"})
		s := w.node(1).agents
		r, _ := s.cluster.Rooms.Get(w.t.Context(), "a")
		offer := dispatch.Offer{Worker: s.workers.roster().Workers[0].ID, Room: "a", Job: "AJ_1", Dispatch: dispatch.Read(r).Dispatches[0].Id}
		if err := s.beginOffer("0", offer); err != nil {
			w.t.Fatal(err)
		}
		w.expectDeployments(5)
		w.expectFailures()
	})
}
