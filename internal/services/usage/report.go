package usage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// Day is the usage of one project on one day.
type Day struct {
	Date    string // in UTC, as time.DateOnly
	Project project.ID
	Total
}

// Report is the usage of some days.
type Report struct {
	Days []Day // those with any usage, by date and project
	// Missing are the expected nodes that have not responded. Their minutes are in Days as far as any other node has them.
	Missing []string
	// Unknown are those of them that may have counted more than their last minute beyond that.
	Unknown []string
}

// Report covers the days from one date up to and including another, as time.DateOnly. It obeys project.Only.
func (m *Meter) Report(ctx context.Context, from, to string) Report {
	var wanted sharedrecord.Selection
	if p, only := project.OnlyIn(ctx); only {
		wanted.Group = groupOf(p)
	}

	now := time.Now().UTC()
	begin, end := keptPart(from, to, now)
	if !begin.Before(end) {
		return Report{}
	}
	for month := firstOfMonth(begin); month.Before(end); month = month.AddDate(0, 1, 0) {
		wanted.Among = append(wanted.Among, termOf(wanted.Group, month.Format(monthLayout)))
	}

	m.store()
	m.coverage.observe(m.nodes)
	known := m.coverage.read()
	args, _ := json.Marshal(coverageQuery{Fresh: true})                            // it has only a boolean
	theirs, _ := nodes.Gather[coverageOf](ctx, m.nodes, coverageRequest, args, "") // the next request names the same nodes
	missing := nodes.Unreachable(m.records.Gather(ctx, wanted))
	for _, other := range theirs {
		if !slices.Contains(missing, other.Node) {
			known.merge(other.Covered, now)
		}
	}

	if end.After(now) {
		end = now
	}
	unknown := slices.DeleteFunc(slices.Clone(missing), func(node string) bool { return known.has(node, begin, end) })
	return Report{Days: daysOf(m.records.Local(wanted), from, to), Missing: missing, Unknown: unknown}
}

// keptPart is the time between two dates for which records can exist. That includes the future, because this node's clock may be behind.
func keptPart(from, to string, now time.Time) (begin, end time.Time) {
	begin, end = firstOfMonth(now).AddDate(0, -keptMonths, 0), firstOfMonth(now).AddDate(0, keptMonths+1, 0)
	for begin.Before(end) && begin.Format(time.DateOnly) < from {
		begin = begin.AddDate(0, 0, 1)
	}
	for begin.Before(end) && end.AddDate(0, 0, -1).Format(time.DateOnly) > to {
		end = end.AddDate(0, 0, -1)
	}
	return begin, end
}

func firstOfMonth(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC)
}

func daysOf(records []record, from, to string) []Day {
	type key struct {
		month   string
		day     int
		project project.ID
	}
	totals := map[key]Total{}
	for _, r := range records {
		for i := range max(len(r.Connected), len(r.Recorded)) {
			k, counted := key{r.Month, i + 1, r.Project}, Total{timeOf(r.Connected, i), timeOf(r.Recorded, i)}
			if counted != (Total{}) {
				sum := totals[k]
				totals[k] = Total{sum.Connected + counted.Connected, sum.Recorded + counted.Recorded}
			}
		}
	}

	days := make([]Day, 0, len(totals))
	for k, total := range totals {
		if date := fmt.Sprintf("%s-%02d", k.month, k.day); date >= from && date <= to {
			days = append(days, Day{date, k.project, total})
		}
	}
	slices.SortFunc(days, func(a, b Day) int { return cmp.Or(cmp.Compare(a.Date, b.Date), cmp.Compare(a.Project, b.Project)) })
	return days
}

func timeOf(days []int64, i int) time.Duration {
	if i >= len(days) {
		return 0
	}
	return time.Duration(days[i]) * time.Millisecond
}
