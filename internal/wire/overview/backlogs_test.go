package overview

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/tally"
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

func TestCopiesOfWebhooksCountOnce(t *testing.T) {
	backlog := func(seqs ...uint64) Backlog {
		var items []tally.Item
		for _, seq := range seqs {
			items = append(items, tally.Item{Stream: 1, Seq: seq})
		}
		n, set := len(items), tally.Of(items...)
		return Backlog{Waiting: n, WaitingSet: set, SetAside: 1, AsideSet: tally.Of(items[0]), Rooms: []BacklogRoom{{RoomID: "r", Waiting: n, WaitingSet: set}}}
	}
	unnamed := Backlog{Waiting: 10, SetAside: 5, Rooms: []BacklogRoom{{RoomID: "r", Waiting: 10}}}

	got := Merge([]Report{withBacklogs("a", backlog(1, 2, 3)), withBacklogs("b", unnamed), withBacklogs("c", backlog(1, 3, 4))}).Backlogs
	want := []Backlog{{Nodes: []string{"a", "b", "c"}, Waiting: 14, SetAside: 6, Rooms: []BacklogRoom{{RoomID: "r", Waiting: 14}}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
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
