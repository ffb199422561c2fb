package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// TestReportsWhereSomebodyListens: metrics reports are made, and sent to a Fjord
// node, only while somebody there wants them.
func TestReportsWhereSomebodyListens(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	var made atomic.Int64
	var wants [2]atomic.Bool
	node := func(i int, name string) *labNode {
		return l.fjordWith(t, name, "f1@localhost", func(o *Options) {
			o.Listening = wants[i].Load
			o.Metrics = func() map[string]any { made.Add(1); return map[string]any{} }
		})
	}
	all := []*labNode{node(0, "f1@localhost"), node(1, "f2@localhost")}
	hearEach(t, all)
	heard := func(x, of int) int { return all[x].heard.reports()[all[of].name] }

	wait.For(t, "both know that nobody listens", func() bool {
		now := time.Now()
		return all[0].reports.Refuses("f2@localhost", now) && all[1].reports.Refuses("f1@localhost", now)
	})
	time.Sleep(reportEvery)
	before, unwanted := made.Load(), heard(1, 0)
	time.Sleep(2 * reportEvery)
	if n := made.Load() - before; n != 0 {
		t.Errorf("%d reports are made for nobody", n)
	}

	wants[0].Store(true)
	mine, others := heard(0, 0), heard(0, 1)
	wait.For(t, "reports of both nodes", func() bool { return heard(0, 0) > mine+1 && heard(0, 1) > others+1 })
	if n := heard(1, 0) - unwanted; n > 1 { // one may have been in flight
		t.Errorf("a node that wants no reports got %d", n)
	}
}
