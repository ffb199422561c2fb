package usage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// Day is the usage of one project on one day.
type Day struct {
	Date    string // in UTC, as time.DateOnly
	Project project.ID
	Total
}

// Days are those with any usage, from one date up to and including another, by date and project. They obey
// project.Only. The nodes that do not respond are in them as far as this node has heard from them.
func (m *Meter) Days(ctx context.Context, from, to string) (_ []Day, silent []string) {
	var wanted sharedrecord.Selection
	if p, only := project.OnlyIn(ctx); only {
		wanted.Group = groupOf(p)
	}
	m.store()
	records, silent := m.records.Fetch(ctx, wanted)

	totals := map[Day]Total{}
	for _, r := range records {
		for i := range max(len(r.Connected), len(r.Recorded)) {
			day, counted := Day{Date: fmt.Sprintf("%s-%02d", r.Month, i+1), Project: r.Project}, Total{timeOf(r.Connected, i), timeOf(r.Recorded, i)}
			if counted != (Total{}) && day.Date >= from && day.Date <= to {
				totals[day] = Total{totals[day].Connected + counted.Connected, totals[day].Recorded + counted.Recorded}
			}
		}
	}

	days := slices.SortedFunc(maps.Keys(totals), func(a, b Day) int { return cmp.Or(cmp.Compare(a.Date, b.Date), cmp.Compare(a.Project, b.Project)) })
	for i, day := range days {
		days[i].Total = totals[day]
	}
	return days, silent
}

func timeOf(days []int64, i int) time.Duration {
	if i >= len(days) {
		return 0
	}
	return time.Duration(days[i]) * time.Millisecond
}
