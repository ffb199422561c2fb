package overview

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

func withBacklogs(node string, backlogs ...Backlog) Report {
	return Report{Node: Node{Node: node, Kind: "fjord", State: NodeUp}, Backlogs: backlogs}
}

func TestBacklogsAreSummedByReceiver(t *testing.T) {
	early, late := time.Unix(1, 0), time.Unix(2, 0)
	v := Merge([]Report{
		withBacklogs("a", Backlog{Receiver: "https://x", Waiting: 2, SetAside: 1, OldestSeconds: 5, LastError: "status 502", FailedAt: &late}),
		withBacklogs("b", Backlog{Receiver: "https://new", Waiting: 1, OldestSeconds: 59},
			Backlog{Receiver: "https://x", Waiting: 3, OldestSeconds: 60, LastError: "status 404", FailedAt: &early}),
	})
	want := []Backlog{
		{Receiver: "https://x", Nodes: []string{"b", "a"}, Waiting: 5, SetAside: 1, OldestSeconds: 60, LastError: "status 502", FailedAt: &late},
		{Receiver: "https://new", Nodes: []string{"b"}, Waiting: 1, OldestSeconds: 59},
	}
	if !reflect.DeepEqual(v.Backlogs, want) {
		t.Errorf("got %+v, want %+v", v.Backlogs, want)
	}
	const text = "5 webhooks on 2 nodes wait for https://x, the oldest for 1m0s. The receiver refuses 1 of them while it accepts others. Last error: status 502."
	if v.Verdict.State != Warning || len(v.Problems) != 1 || v.Problems[0].Text != text || v.Problems[0].Node != "b" {
		t.Errorf("verdict %+v, problems %+v", v.Verdict, v.Problems)
	}
}

func TestBacklogProblemsAreBounded(t *testing.T) {
	var slow []Backlog
	for i := range maxBacklogProblems + 3 {
		slow = append(slow, Backlog{Receiver: fmt.Sprint("https://r", i), Waiting: 1, OldestSeconds: 90})
	}
	got := Merge([]Report{withBacklogs("", slow...)}).Problems
	if len(got) != maxBacklogProblems+1 || !strings.Contains(got[0].Fix, "too slow") || !strings.Contains(got[maxBacklogProblems].Text, "3 other receivers") {
		t.Errorf("%+v", got)
	}
}
