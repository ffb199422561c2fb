package nodes

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

type fixedCluster struct {
	Cluster
	replies []Reply
}

func (fixedCluster) Self() Run        { return Run{Node: "self"} }
func (fixedCluster) Others() []Run    { return []Run{{Node: "well"}} }
func (fixedCluster) Silent() []string { return []string{"silent"} }

func (fixedCluster) Expected() []Member {
	return []Member{{Node: "well"}, {Node: "silent"}, {Node: "down"}, {Node: "slow"}}
}

func (c fixedCluster) AskAll(context.Context, string, []byte) []Reply { return c.replies }

func TestResponseLacksEachExpectedNodeThatHasNotContributed(t *testing.T) {
	cluster := fixedCluster{replies: []Reply{
		{Node: "well", Body: []byte("1")}, {Node: "new", Body: []byte("2")}, {Node: "garbled", Body: []byte("x")},
		{Node: "slow", Err: context.DeadlineExceeded}, {Node: "fishjam", Err: ErrFishjam},
	}}
	responses, missing := Gather[int](t.Context(), cluster, "request", nil, "it is Fishjam")

	got := fmt.Sprint(responses, len(missing), Unreachable(missing), Unreachable(WithoutDown(missing)))
	if got != "[1 2] 5 [down garbled silent slow] [garbled silent slow]" {
		t.Error(got)
	}
	if want := (Missing{Node: "fishjam", Code: CodeUnsupported, Reason: "it is Fishjam"}); !slices.Contains(missing, want) {
		t.Error(missing)
	}
}

func TestNodeIsBehindUntilItsCopyAndLargeKindsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c CatchUp
		cluster, began, bulkyBegan := fixedCluster{}, time.Now(), make(chan time.Duration, 1)
		c.Register("keys", func(context.Context, Run) error {
			time.Sleep(2500 * time.Millisecond)
			return nil
		})
		c.Register("logos", func(context.Context, Run) error {
			bulkyBegan <- time.Since(began)
			return nil
		})
		c.Defer("logos")
		expect := func(when string, after time.Duration, want bool) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if c.Behind(cluster.Others(), "keys") != want {
				t.Errorf("%s, it is behind: %t", when, !want)
			}
		}

		expect("before it has noticed the node", 0, true)
		go func() { _ = c.Run(t.Context(), cluster, slog.Default()) }()
		expect("during the copy", time.Second, true)
		hadCopy := c.Copied("keys")
		expect("after the copy", 2*time.Second, false)
		if waited := <-bulkyBegan; waited != 2500*time.Millisecond || hadCopy || !c.Copied("keys") {
			t.Errorf("the logos begin after %s; the keys count as copied too early: %t", waited, hadCopy)
		}

		c.Repeat("keys")
		expect("during a routine comparison", time.Second, false)
		_, _ = c.Serve(t.Context(), []byte(`{"node":"well","kind":"keys"}`))
		expect("after a copy that began before a missed change", 2*time.Second, true)
		expect("after the next one", 5*time.Second, false)
	})
}
