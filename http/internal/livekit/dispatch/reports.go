package dispatch

import (
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// maxNoted bounds the reports of one project. A room's owner uses most within a second, and the oldest go first.
	maxNoted = 10_000
	// UnnamedFailure is the error of a job whose report has no text, or one that its project must not see.
	UnnamedFailure = "the worker has reported a failure"
)

// Report is a worker's notice that a job has ended. Not every SDK sends one. With the id of a worker,
// it says that the worker has ended its websocket without a close frame.
type Report struct {
	ID      string
	Project project.ID `json:",omitzero"` // of the worker; the report counts only in its rooms
	Error   string     `json:",omitzero"` // empty: it has succeeded
}

// sender is the project of a report's worker. It is unknown for a Roster without NamesProjects.
type sender struct {
	project project.ID
	unknown bool
}

// reports are those of all nodes.
type reports map[sender]*recentReports

type recentReports struct {
	byID  map[string]notedReport
	order []string // the oldest first
}

type notedReport struct {
	failure string
	at      time.Time
	// unproven says that it may come from a worker of another project.
	unproven bool
}

// note reports whether a report is new.
func (all reports) note(r Report, namesProject bool, now time.Time) bool {
	from, noted := sender{r.Project, !namesProject}, notedReport{r.Error, now, !namesProject}
	if noted.unproven && noted.failure != "" {
		noted.failure = UnnamedFailure
	}

	if all[from] == nil {
		all[from] = &recentReports{byID: map[string]notedReport{}}
	}
	recent := all[from]
	if _, known := recent.byID[r.ID]; known {
		return false
	}

	if len(recent.order) >= maxNoted {
		recent.dropOldest()
	}
	recent.byID[r.ID], recent.order = noted, append(recent.order, r.ID)
	return true
}

// find prefers the report of the project's own worker.
func (all reports) find(of project.ID, id string) (notedReport, bool) {
	for _, from := range []sender{{project: of}, {unknown: true}} {
		if all[from] == nil {
			continue
		}
		if noted, found := all[from].byID[id]; found {
			return noted, true
		}
	}
	return notedReport{}, false
}

func (all reports) expire(before time.Time) {
	for from, recent := range all {
		for len(recent.order) > 0 && recent.byID[recent.order[0]].at.Before(before) {
			recent.dropOldest()
		}
		if len(recent.order) == 0 {
			delete(all, from)
		}
	}
}

func (r *recentReports) dropOldest() {
	delete(r.byID, r.order[0])
	r.order = r.order[1:]
}
