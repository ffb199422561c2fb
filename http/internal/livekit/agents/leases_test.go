package agents

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestReadsLeaseFormat1(t *testing.T) {
	text, err := os.ReadFile("../../../../testdata/formats/agent-lease-1/lease.json")
	var got lease
	if err = errors.Join(err, json.Unmarshal(text, &got)); err != nil {
		t.Fatal(err)
	}

	want := lease{Job: "AJ_SAMPLE", Agent: "tutor", Identity: "agent-AJ_SAMPLE", Room: "alpha_pabcdefghij--talk", Life: 1799500000000001, Renewed: 1799500060000, Ended: true}
	if got != want {
		t.Errorf("got %+v", got)
	}
	if later := (lease{Renewed: want.Renewed + 1}); !later.Merged(got).Ended || got.Merged(later).Renewed != later.Renewed {
		t.Error("a merge loses the end or the renewal")
	}
}

// remove ends the room "a" without an event.
func (w *world) remove() {
	w.eachJob(func(j *fakeJob) { j.connected = false })
	w.locked(func() { delete(w.rooms, "a") })
}

// reportEnd tells all nodes, as in a cluster whose rooms span nodes.
func (w *world) reportEnd(owner string) {
	for i := range w.nodes {
		w.node(i).agents.RoomEnded("a", owner)
	}
}

// expectVoid checks the token of the first job at each node.
func (w *world) expectVoid(want bool) {
	w.t.Helper()
	var job string
	w.locked(func() { job = w.jobs[0].claims.Refresh.Job.ID })
	for i := range w.nodes {
		if err := w.node(i).agents.CheckJob(w.t.Context(), "a", job); errors.Is(err, room.ErrNotFound) != want {
			w.t.Errorf("node %d: %v", i, err)
		}
	}
}

func TestEndOfARoomTerminatesItsJob(t *testing.T) {
	for name, c := range map[string]struct {
		owner string
		after time.Duration
	}{"at once": {"0", 0}, "after an hour": {"0", time.Hour}, "without its owner": {"gone", 0}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				w.add(1, fakeWorker{})
				w.create("a")
				w.expect(5, "running")
				time.Sleep(c.after)
				w.remove()
				w.reportEnd(c.owner)
				w.expect(2, "terminated")
				w.restart(2)
				w.expectVoid(true)

				time.Sleep(leaseLife)
				if left := w.node(0).agents.leases.records.Local(sharedrecord.Selection{}); len(left) > 0 {
					t.Errorf("leases are left: %+v", left)
				}
			})
		})
	}
}

func TestOwnerFindsALeaseThatItHasMissed(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.add(1, fakeWorker{})
		w.create("a")
		w.expect(5, "running")
		w.restart(2) // it has no disk
		w.expect(3, "running")
		w.remove()
		w.node(2).agents.RoomEnded("a", "2")
		w.expect(3, "terminated")
	})
}

func TestEndOfARoomWaitsForTheNetwork(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.add(0, fakeWorker{})
		w.create("a")
		w.expect(5, "running")
		w.locked(func() { w.loss = 1 })
		w.remove()
		w.reportEnd("0")
		w.expect(20, "running")
		w.locked(func() { w.loss = 0 })
		w.expect(3, "terminated")
	})
}

func TestLateEndSparesTheJobOfALaterRoom(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.add(1, fakeWorker{})
		w.create("a")
		w.expect(5, "running")
		w.remove()
		w.create("a")
		w.expect(5, "running", "running")
		w.reportEnd("0")
		w.expect(5, "terminated", "running")
	})
}

func TestAdoptedJobEndsWithTheSuccessorOfItsRoom(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.add(1, fakeWorker{})
		w.create("a")
		w.expect(5, "running")
		w.remove()
		w.expectVoid(false)

		creator := rooms.Rooms{Service: w.api().Rooms.Service, Recreates: true}
		if _, err := creator.Ensure(w.t.Context(), "a", &lkpb.CreateRoomRequest{Name: "a"}); err != nil {
			w.t.Fatal(err)
		}
		w.eachJob((*fakeJob).join)
		time.Sleep(2 * leaseLife)
		w.expect(0, "running")

		w.remove()
		w.reportEnd("0")
		w.expect(2, "terminated")
		w.expectVoid(true)
	})
}

func TestLeaseOfAFinishedJobExpires(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.add(1, fakeWorker{})
		w.create("a")
		w.expect(5, "running")
		w.eachJob(func(j *fakeJob) { j.end("finished", room.Left) })
		time.Sleep(leaseLife + renewPeriod)
		if left := w.node(0).agents.leases.records.Local(sharedrecord.Selection{}); len(left) > 0 {
			w.t.Errorf("leases are left: %+v", left)
		}
	})
}

func TestWorkerThatNamesAnEndedJobGetsItsTermination(t *testing.T) {
	p := newPipe()
	x := session{Service: open(t, nil, nil), socket: p, registered: func() {}}
	for _, l := range []lease{{Job: "AJ_runs", Room: "a"}, {Job: "AJ_foreign", Room: "alpha_pabcdefghij--a", Ended: true}, {Job: "AJ_ended", Room: "a", Ended: true}} {
		x.leases.renew(l)
	}

	named := wire(&lkpb.MigrateJobRequest{JobIds: []string{"", "AJ_runs", "AJ_foreign", "AJ_unknown", "AJ_ended"}})
	if err := errors.Join(x.receive(registration), x.receive(named)); err != nil || len(p.out) != 2 {
		t.Fatalf("%d messages: %v", len(p.out), err)
	}
	<-p.out
	if got := string(<-p.out); !strings.HasSuffix(got, "AJ_ended") {
		t.Errorf("got %q", got)
	}
}
