package mixed

import (
	"maps"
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

// pairWith starts two nodes with their own folders. Only the second has the variables in second.
func pairWith(t *testing.T, routing string, second map[string]string) *spanlab.Cluster {
	t.Helper()
	env := map[string]string{"FJ_DIST_NODES": "n1@10.77.0.1 n2@10.77.0.2", "FJ_ROOM_ROUTING": routing, "FJ_PEER_HOST": ""}
	c := nodesWithDisks(t, 2, env, func(i int, n *spanlab.Node) {
		if i == 1 {
			maps.Copy(n.Env, second)
		}
	})
	members(t, time.Minute, 2, c.Nodes[0].Fjord, c.Nodes[1].Fjord)
	return c
}

func problemsOf(n *spanlab.Node) []overview.Problem {
	var view overview.View
	n.Request(http.MethodGet, "/cluster/view", "", &view)
	return view.Problems
}

func TestSeverityOfDifferentSettings(t *testing.T) {
	otherKey := strings.Repeat("other", 14)
	for name, c := range map[string]struct {
		routing, severity string
		second            map[string]string
	}{
		"differences that work": {"off", overview.SeverityWarning, map[string]string{
			"FJ_COMPONENTS_USED": "file", "FJ_WEBHOOK_URL": "http://10.77.0.9:3000/hook", "FJ_WEBHOOK_RETRY_TIME": "1h",
			"FJ_EVENT_RETENTION": "72h", "FJ_DIST_NET_TICKTIME": "40", "FJ_SECRET_KEY_BASE": otherKey,
		}},
		"another routing mode": {"off", overview.SeverityWarning, map[string]string{"FJ_ROOM_ROUTING": "transparent"}},
		"one node is open": {"off", overview.SeverityError, map[string]string{
			"FJ_REQUIRE_SIGNED_URLS": "true", "FJ_WEBHOOK_ALLOW": "public", "FJ_RTMP_ALLOW": "public", "FJ_JOIN_KEY": testkit.JoinKey, "FJ_JOIN_AUDIENCE": "a",
		}},
		"nodes verify each other's tokens": {"transparent", overview.SeverityError, map[string]string{"FJ_SECRET_KEY_BASE": otherKey}},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			lab := pairWith(t, c.routing, c.second)
			for _, n := range lab.Nodes {
				found := map[string]string{}
				for _, p := range problemsOf(n) {
					found[p.Setting] = p.Severity
				}
				for variable := range c.second {
					if found[variable] != c.severity {
						t.Errorf("%s at %s: %q, want %s", variable, n.Name, found[variable], c.severity)
					}
				}
			}
			if c.severity == overview.SeverityError {
				return
			}
			for _, n := range lab.Nodes { // a call works on each node
				id := n.MustPostRoom(t, "").ID // each node prefers its own region
				lab.Join(n, id, spanlab.Audio("a"))
				lab.Join(n, id).Sees("a")
			}
		})
	}
}

func TestClonedMachineIsReported(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := pairWith(t, "off", nil)
		first, original := c.Nodes[0], c.Nodes[1]
		reported := func() bool {
			return slices.ContainsFunc(problemsOf(first), func(p overview.Problem) bool {
				return p.Severity == overview.SeverityError && strings.Contains(p.Text, "Two machines use the name "+original.Name) &&
					strings.Contains(p.Text, "both 10.77.0.2 and 10.77.0.3")
			})
		}
		clone := c.AddNode(map[string]string{"FJ_DIST_NODE_NAME": original.Name, "FJ_DIST_NODES": original.Env["FJ_DIST_NODES"], "FJ_ROOM_ROUTING": "off", "FJ_PEER_HOST": ""})
		clone.Start()
		testkit.Within(t, 15*time.Second, "both addresses are reported", reported)
		first.WaitLog(t, time.Second, `name_taken.*both 10\.77\.0\.2 and 10\.77\.0\.3`)
		time.Sleep(3 * time.Minute)
		if !reported() {
			t.Error("the report has ended before the conflict")
		}
		clone.Stop(t)
		time.Sleep(2 * time.Minute)
		if reported() {
			t.Error("the report outlasts the conflict")
		}

		// A machine that loses power and returns with another address is not a conflict.
		members(t, time.Minute, 2, first.Fjord, original.Fjord)
		c.Unplug(original)
		clone.Start()
		first.WaitLog(t, 15*time.Second, `from 10\.77\.0\.3, in place of 10\.77\.0\.2`)
		time.Sleep(20 * time.Second)
		if reported() {
			t.Error("a new address is reported as a conflict")
		}
	})
}
