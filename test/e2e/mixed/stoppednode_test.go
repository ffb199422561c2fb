package mixed

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// stopLab has two nodes that stay, and one that stops.
type stopLab struct {
	t        *testing.T
	staying  []*spanlab.Node
	stopping *spanlab.Node
}

// inStopLabs runs a test with and without the stopping node in the discovery of the others.
func inStopLabs(t *testing.T, env map[string]string, test func(l stopLab, listed bool)) {
	for name, listed := range map[string]bool{"listed": true, "unlisted": false} {
		t.Run(name, func(t *testing.T) {
			simlab.Run(t, func(t *testing.T) {
				c := nodesWithDisks(t, 3, env, func(_ int, n *spanlab.Node) {
					if !listed {
						n.Env["FJ_DIST_NODES"] = "n1@10.77.0.1 n2@10.77.0.2"
					}
				})
				c.WaitTrunks(spanlab.Limit)
				test(stopLab{t: t, staying: c.Nodes[:2], stopping: c.Nodes[2]}, listed)
			})
		})
	}
}

// expect checks whether the staying nodes name the stopped one, and their status for Fishjam's list of streams.
func (l stopLab) expect(when string, named bool, status int) {
	l.t.Helper()
	time.Sleep(5 * time.Second)
	for _, n := range l.staying {
		var view overview.View
		n.Request(http.MethodGet, "/cluster/view", "", &view)
		warns := slices.ContainsFunc(view.Problems, func(p overview.Problem) bool { return p.About == l.stopping.Name })
		if warns != named || strings.Contains(view.Verdict.Text, l.stopping.Name+" has stopped") != named {
			l.t.Errorf("%s, %s says %q with %+v", when, n.Name, view.Verdict.Text, view.Problems)
		}

		for _, path := range []string{"/local-recording", "/stored-stream"} {
			if list := respondsWith(l.t, n, http.MethodGet, path, "", http.StatusOK, ""); strings.Contains(list, l.stopping.Name) != named {
				l.t.Errorf("%s, %s of %s is %s", when, path, n.Name, list)
			}
		}
		respondsWith(l.t, n, http.MethodGet, "/recording", "", status, "")
	}
}

func TestStoppedNodeIsNamedUntilItStartsOrIsForgotten(t *testing.T) {
	inStopLabs(t, nil, func(l stopLab, listed bool) {
		l.stopping.Terminate()
		l.expect("after the stop", true, http.StatusServiceUnavailable)

		time.Sleep(11 * time.Minute)
		status := http.StatusOK // as after a crash
		if listed {
			status = http.StatusServiceUnavailable
		}
		l.expect("much later", true, status)

		l.stopping.Start()
		testkit.Within(l.t, time.Minute, "the node is ready", l.stopping.Ready)
		l.expect("after the start", false, http.StatusOK)

		l.stopping.Terminate()
		l.expect("after the second stop", true, http.StatusServiceUnavailable)
		respondsWith(l.t, l.staying[0], http.MethodDelete, "/cluster/nodes/"+l.stopping.Name, "", http.StatusNoContent, "")
		l.expect("after fjord forget", false, http.StatusOK)
	})
}

func TestNodeWhoseDiskDoesNotReturnLeavesNoWarning(t *testing.T) {
	inStopLabs(t, map[string]string{"FJ_RESTART_IN_PLACE": "false"}, func(l stopLab, _ bool) {
		l.stopping.Terminate()
		l.expect("after the stop", false, http.StatusOK)
	})
}

func TestRemovedNodeLeavesNoWarning(t *testing.T) {
	inStopLabs(t, nil, func(l stopLab, _ bool) {
		respondsWith(l.t, l.stopping, http.MethodPost, "/drain", `{"remove":true}`, http.StatusAccepted, "")
		l.stopping.WaitExit(l.t, time.Minute)
		l.expect("after the removal", false, http.StatusOK)
	})
}
