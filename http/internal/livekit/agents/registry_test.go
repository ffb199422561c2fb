package agents

import (
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/internal/rules/project"
)

func TestNoProjectDisplacesTheReportsOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := registry{reports: map[project.ID][]report{}}
		send := func(of project.ID, n int) {
			for i := range n {
				r.report(dispatch.Report{ID: fmt.Sprint(i), Project: of})
			}
		}
		send("early", 10)
		send("flood", 3*maxReports)
		send("late", 10)

		got := map[project.ID]int{}
		for _, x := range r.roster().Reports {
			got[x.Project]++
		}
		if want := (map[project.ID]int{"early": 10, "flood": maxReports - 20, "late": 10}); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}

		time.Sleep(reportLife + time.Second)
		if left := r.roster().Reports; len(left)+len(r.reports) > 0 {
			t.Errorf("%d reports and %d projects are left", len(left), len(r.reports))
		}
	})
}
