// Package usage counts the connected and the recorded time of each project, for billing.
//
// Each run of a node counts only its own connections and recordings, in records that no other run writes. Their
// counters only grow, so copies merge by their maximum, and a reader adds the runs up.
package usage

import (
	"cmp"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// keptMonths is how many whole months are kept before the present one.
	keptMonths  = 13
	monthLayout = "2006-01"
)

// record is what one run has counted for a project in one month. Its JSON is part of the format projects-1.
type record struct {
	Project project.ID `json:"project,omitzero"`
	Month   string     `json:"month"` // in UTC
	Run     string     `json:"run"`
	// These have milliseconds for each day, from the first of the month.
	Connected []int64 `json:"connected,omitzero"`
	Recorded  []int64 `json:"recorded,omitzero"`
}

// ID implements sharedrecord.Record.
func (r record) ID() string { return r.Group() + "/" + r.Month + "/" + r.Run }

// Group implements sharedrecord.Record.
func (r record) Group() string { return groupOf(r.Project) }

// groupOf is never empty, which would select all records.
func groupOf(p project.ID) string { return cmp.Or(string(p), "-") }

// Terms implements sharedrecord.Indexed. They are a month of all projects, and that of one.
func (r record) Terms() []string { return []string{termOf("", r.Month), termOf(r.Group(), r.Month)} }

func termOf(group, month string) string { return group + "/" + month }

// Merged implements sharedrecord.Record.
func (r record) Merged(o record) record {
	r.Connected, r.Recorded = greater(r.Connected, o.Connected), greater(r.Recorded, o.Recorded)
	return r
}

func greater(a, b []int64) []int64 {
	merged := make([]int64, max(len(a), len(b)))
	copy(merged, a)
	for day, n := range b {
		merged[day] = max(merged[day], n)
	}
	return merged
}

// Expired implements sharedrecord.Record. It is called for every record each minute, so it parses no date.
func (r record) Expired(now time.Time) bool {
	var year, month int
	for i, c := range r.Month {
		if i < len("2006") {
			year = 10*year + int(c-'0')
		} else if c != '-' {
			month = 10*month + int(c-'0')
		}
	}

	thisYear, thisMonth, _ := now.UTC().Date()
	return 12*(thisYear-year)+int(thisMonth)-month > keptMonths
}
