package usage

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// neighbour is a cluster with one other node.
type neighbour struct {
	nodes.Cluster
	responds, ended bool
	fails           bool                                                     // to send its records
	handlers        map[string]func(context.Context, []byte) ([]byte, error) // nil: it has no records
	third           covered                                                  // what it covers of a third node, which is down
}

const otherNode = "fjord@192.0.2.2"

func (*neighbour) Self() nodes.Run  { return nodes.Run{Node: "self"} }
func (*neighbour) Silent() []string { return nil }

func (n *neighbour) Others() []nodes.Run {
	if n.responds {
		return []nodes.Run{{Node: otherNode}}
	}
	return nil
}

func (n *neighbour) Expected() []nodes.Member {
	members := []nodes.Member{{Node: otherNode, Ended: n.ended}}
	if n.third != nil {
		members = append(members, nodes.Member{Node: "third"})
	}
	return members
}

func (n *neighbour) Ask(ctx context.Context, _, request string, args []byte) ([]byte, error) {
	switch {
	case n.handlers != nil:
		return n.handlers[request](ctx, args)
	case request == coverageRequest:
		return json.Marshal(coverageOf{otherNode, n.third})
	case n.fails:
		return nil, context.DeadlineExceeded
	}
	return []byte("[]"), nil
}

func (n *neighbour) AskAll(ctx context.Context, request string, args []byte) []nodes.Reply {
	if !n.responds {
		return nil
	}
	body, err := n.Ask(ctx, otherNode, request, args)
	return []nodes.Reply{{Node: otherNode, Body: body, Err: err}}
}

func openMeter(tb testing.TB, o sharedrecord.Options) *Meter {
	tb.Helper()
	m, err := Open(o, func() []room.Presence { return nil })
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

func (m *Meter) copyOther(t *testing.T) {
	t.Helper()
	copied, err := m.beforeCopy(t.Context(), otherNode)
	if err != nil {
		t.Fatal(err)
	}
	copied()
}

// watch lets time pass while the node runs.
func (m *Meter) watch(t *testing.T, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	_ = m.WatchNodes(ctx)
}

func (m *Meter) expectUnknown(t *testing.T, when, day, want string) {
	t.Helper()
	if got := fmt.Sprint(m.Report(t.Context(), day, day).Unknown); got != want {
		t.Errorf("%s, minutes of %s may be missing on %s, want %s", when, got, day, want)
	}
}

func TestOnlyATimeInWhichANodeMayHaveRunUnheardIsUnknown(t *testing.T) {
	const first, second, third, other = "2000-01-01", "2000-01-02", "2000-01-03", "[" + otherNode + "]"
	synctest.Test(t, func(t *testing.T) {
		cluster := &neighbour{responds: true}
		m := openMeter(t, sharedrecord.Options{Nodes: cluster})
		time.Sleep(time.Hour)
		m.copyOther(t)
		m.watch(t, 55*time.Second)

		cluster.responds = false
		m.watch(t, 50*time.Second)
		m.expectUnknown(t, "after a short silence", first, "[]")
		cluster.ended = true
		m.watch(t, 24*time.Hour)
		m.expectUnknown(t, "after a crash", first, "[]")
		m.expectUnknown(t, "after a crash", second, "[]")

		time.Sleep(2 * time.Minute) // this node does not run
		m.watch(t, 24*time.Hour)
		for day, want := range map[string]string{first: "[]", second: other, third: "[]", "2000-02-01": "[]"} {
			m.expectUnknown(t, "after an absence", day, want)
		}

		cluster.ended = false
		m.watch(t, 2*time.Minute)
		m.expectUnknown(t, "after a long silence", third, other)
		if missing := m.Report(t.Context(), first, first).Missing; fmt.Sprint(missing) != other {
			t.Errorf("the missing nodes are %q", missing)
		}

		cluster.responds = true
		m.copyOther(t)
		cluster.responds = false
		m.expectUnknown(t, "after a short return", second, "[]")
	})
}

func TestNodeThatCannotBeCopiedBecomesUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := openMeter(t, sharedrecord.Options{Nodes: &neighbour{responds: true, fails: true}})
		m.copyOther(t)
		m.watch(t, maxLag+2*maxGap)
		m.expectUnknown(t, "minutes later", "2000-01-01", "["+otherNode+"]")
	})
}

func TestWhatAnotherNodeCoversCountsOnlyWithItsRecords(t *testing.T) {
	const day = "2000-01-01"
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Hour)
		cluster := &neighbour{responds: true, third: covered{"third": {{0, time.Now().AddDate(1, 0, 0).Unix()}}}}
		m := openMeter(t, sharedrecord.Options{Nodes: cluster})
		m.expectUnknown(t, "while it responds", day, "[]")
		cluster.fails = true
		m.expectUnknown(t, "without its records", day, "["+otherNode+" third]")

		m.copyOther(t)
		cluster.responds, cluster.ended = false, true
		m.expectUnknown(t, "after a copy", day, "[]")
		m.watch(t, time.Hour)
		m.expectUnknown(t, "although its clock was ahead", day, "[third]")
	})
}

func TestCoverageIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := openMeter(t, sharedrecord.Options{Nodes: &neighbour{ended: true}})
		m.coverage.covered.add("removed", span{0, time.Now().Unix()})
		for range 2 * maxSpans {
			time.Sleep(time.Hour)
			m.Write(t.Context())
		}
		if c := m.coverage.read(); len(c) != 1 || len(c[otherNode]) != maxSpans {
			t.Errorf("it keeps %v", c)
		}
	})
}

func TestReportHasTheLastMinuteOfTheOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := &sharedrecord.Registry{CatchUp: &nodes.CatchUp{}}
		other := openMeter(t, sharedrecord.Options{Nodes: &neighbour{}, Registry: registry})
		m := openMeter(t, sharedrecord.Options{Nodes: &neighbour{responds: true, handlers: registry.Handlers()}})
		end := other.Record("talk")

		time.Sleep(20 * time.Second)
		expectDays(t.Context(), t, m, "", "9999", "[{2000-01-01  {0s 20s}}]")
		time.Sleep(time.Second / 2)
		end()
		expectDays(t.Context(), t, m, "", "9999", "[{2000-01-01  {0s 20.5s}}]")
	})
}

// The sample lacks the third day. See docs/develop/formats.md.
func TestStoredCoverageOpens(t *testing.T) {
	sample, err := os.ReadFile("../../../testdata/formats/usage-coverage-1/nodes.json")
	if err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(10 * 24 * time.Hour)
		store, err := statestore.Open(statestore.Options{Base: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = store.Close(t.Context()) }()
		store.Put(statestore.Shared, "usage_coverage", "nodes", sample)

		m := openMeter(t, sharedrecord.Options{Nodes: &neighbour{}, Store: store})
		for day, want := range map[string]string{"2000-01-02": "[]", "2000-01-03": "[" + otherNode + "]", "2000-01-04": "[]"} {
			m.expectUnknown(t, "after an upgrade", day, want)
		}
	})
}

// BenchmarkMonth reads one month of 1,000 projects from two nodes, with twelve runs in each month.
func BenchmarkMonth(b *testing.B) {
	for _, months := range []int{1, keptMonths} {
		registry := &sharedrecord.Registry{CatchUp: &nodes.CatchUp{}}
		other := openMeter(b, sharedrecord.Options{Nodes: &neighbour{}, Registry: registry})
		m := openMeter(b, sharedrecord.Options{Nodes: &neighbour{responds: true, handlers: registry.Handlers()}})
		for i := range 12_000 * months {
			month := firstOfMonth(time.Now().UTC()).AddDate(0, -i/12_000, 0).Format(monthLayout)
			r := record{Project: project.ID(fmt.Sprint(i % 1000)), Month: month, Run: fmt.Sprint(i), Connected: []int64{1, 2, 3, 4, 5, 6, 7}}
			m.records.Put(r)
			other.records.Put(r)
		}

		month := time.Now().UTC().Format(monthLayout)
		b.Run(fmt.Sprint(months, " stored"), func(b *testing.B) {
			for b.Loop() {
				if report := m.Report(b.Context(), month+"-01", month+"-31"); len(report.Days) != 7000 || len(report.Missing) > 0 {
					b.Fatal(len(report.Days), report.Missing)
				}
			}
		})
	}
}
