package dispatch

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const alpha, bravo project.ID = "alpha_pabcdefghij", "bravo_pabcdefghij"

// jobAfter returns the job AJ_1 of a project's room, after rosters with these JSON texts.
func jobAfter(t *testing.T, of project.ID, connected bool, rosters ...string) Job {
	t.Helper()
	r := room.Room{ID: room.IDOfName(of, "talk"), Attributes: Store(&lkpb.AgentDispatch{Id: "AD_1", State: &lkpb.AgentDispatchState{}})}
	r.Attributes = roomattr.Apply(r.Attributes, Job{ID: "AJ_1", Dispatch: "AD_1", Identity: "one", State: Running}.Store())
	if connected {
		r.Peers = []room.Peer{{ID: "one", Status: room.Connected, Identity: room.Identity{Subject: "one", Attributes: `{"livekitKind":"agent"}`}}}
	}

	d, now := New(nil), time.Unix(10, 0)
	for _, text := range rosters {
		var roster Roster
		if err := json.Unmarshal([]byte(text), &roster); err != nil {
			t.Fatal(err)
		}
		d.SetRoster("node", roster, now)
	}
	r.Attributes = roomattr.Apply(r.Attributes, d.Visit(r, now).Changes)
	return Read(r).Jobs[0]
}

func rosterOf(from project.ID, failure string) string {
	return fmt.Sprintf(`{"NamesProjects":true,"Reports":[{"ID":"AJ_1","Project":%q,"Error":%q}]}`, from, failure)
}

func TestReportCountsOnlyInItsProject(t *testing.T) {
	all := []project.ID{"", alpha, bravo}
	for _, of := range all {
		for _, from := range all {
			failed, done := jobAfter(t, of, true, rosterOf(from, "text")), jobAfter(t, of, false, rosterOf(from, ""))
			want := "running  running"
			if from == of {
				want = "failed text done"
			}
			if got := fmt.Sprint(failed.State, " ", failed.Error, " ", done.State); got != want {
				t.Errorf("reports of %q leave jobs of %q %s, want %s", from, of, got, want)
			}
		}
	}

	if j := jobAfter(t, alpha, true, rosterOf(bravo, ""), rosterOf(alpha, "own")); j.Error != "own" {
		t.Errorf("an earlier report of another project hides the job's own: %+v", j)
	}
}

func TestReportWithoutAProjectEndsNoCall(t *testing.T) {
	const ofLastRelease = `{"Workers":null,"Reports":[{"ID":"AJ_1","Error":"text"}]}`
	for _, of := range []project.ID{"", alpha} {
		if j := jobAfter(t, of, true, ofLastRelease); j.State != Running {
			t.Errorf("with its participant in the room: %+v", j)
		}
		if j := jobAfter(t, of, false, ofLastRelease); j.State != Failed || j.Error != UnnamedFailure {
			t.Errorf("without its participant: %+v", j)
		}
		if j := jobAfter(t, of, true, ofLastRelease, rosterOf(of, "own")); j.Error != "own" {
			t.Errorf("with a report of its project: %+v", j)
		}
	}
}

func TestNotedReportsAreBoundedPerProject(t *testing.T) {
	all, now := reports{}, time.Unix(10, 0)
	all.note(Report{ID: "AJ_1", Project: alpha}, true, now)
	for i := range 2 * maxNoted {
		all.note(Report{ID: fmt.Sprint(i), Project: bravo}, true, now.Add(time.Second))
	}

	_, hasOwn := all.find(alpha, "AJ_1")
	_, hasNewest := all.find(bravo, fmt.Sprint(2*maxNoted-1))
	if n := len(all[sender{project: bravo}].byID); !hasOwn || !hasNewest || n != maxNoted {
		t.Errorf("it has that of the other project (%t), the newest (%t), and %d in all", hasOwn, hasNewest, n)
	}

	all.expire(now.Add(time.Second))
	if len(all) != 1 || all[sender{project: bravo}] == nil {
		t.Errorf("the reports of %d projects are left", len(all))
	}
}
