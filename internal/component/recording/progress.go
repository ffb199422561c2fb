package recording

import (
	"cmp"
	"sync"

	"github.com/fjord-media/fjord/internal/component"
)

// progress reports the stage of a run with its current problem, in the order of their changes.
type progress struct {
	seat     *component.Seat
	egress   string
	reporter component.Reporter

	mu    sync.Mutex
	stage component.Stage
	began int64
}

// report takes a report with a Stage that is not Ended, or without one after a change of the problem.
func (g *progress) report(p component.Progress) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.Stage == 0 && (g.stage == component.Ending || g.seat.Suspended()) { // the result or the next run has the problem
		return
	}
	g.stage, g.began = max(g.stage, p.Stage), cmp.Or(g.began, p.Began)
	problem := g.seat.Problem()
	p.Component, p.Stage, p.Began, p.Problem = g.seat.Output.ID, g.stage, g.began, problem.Past
	if p.Stage < component.Ending {
		p.Problem, p.Lasting = problem.Current, len(problem.Lasting)
	}
	g.reporter.Report(g.egress, p)
}
