package ledger

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// rivals cuts node a off during its part, and lets b continue. It returns what ends the run of each.
func (d *disks) rivals() (endA, endB func()) {
	a, b := d.nodes[0], d.nodes[1]
	endA = a.begin(false)
	a.Expect("r", "c", d.saved, "order")
	d.pass(0)

	a.cutOff, a.silent, b.silent = true, []string{"b", "c"}, []string{"a"}
	d.pass(period)
	endB = b.begin(false)
	b.Expect("r", "c", d.saved, "order")
	d.composed["part_0"], d.composed["part_1"] = a, b
	d.pass(period)

	a.silent, b.silent = nil, nil // they have declared each other dead
	return endA, endB
}

// expectWhole checks that the last delivery has both parts, may replace the earlier ones, and is final.
func (d *disks) expectWhole(t *testing.T) {
	t.Helper()
	job, last := d.jobs[len(d.jobs)-1], d.outcomes[len(d.outcomes)-1]
	if len(d.delivered) != 2 || job.Lacking || job.Key != "key" || len(d.composed) > 0 || last.Err != nil || last.Webhook != "hook" {
		t.Errorf("delivered %q by %+v with %+v; on disk %v", d.delivered, job, last, d.composed)
	}

	if d.deliverer != d.nodes[1] {
		t.Errorf("node %s has delivered it, and not the successor", d.deliverer.name)
	}

	deliveries := len(d.jobs)
	d.pass(2 * missingWait)
	if len(d.jobs) != deliveries || d.nodes[0].entries["c"].Meeting != nil || d.nodes[1].entries["c"].Meeting != nil {
		t.Errorf("it has not ended: %+v", d.jobs[deliveries:])
	}
}

func TestRunThatEndsCutOffLosesNothing(t *testing.T) {
	for _, successorEndsFirst := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := newDisks(t)
			a := d.nodes[0]
			endA, endB := d.rivals()
			endA()
			d.pass(period)
			if d.expect(t, "file of 0 to hook"); !d.jobs[0].Lacking || len(d.composed) != 2 || a.AwaitsJoin("r", "part_0") {
				t.Fatalf("it may replace its successor's file, or has deleted its part: %+v, %v", d.jobs, d.composed)
			}

			if successorEndsFirst {
				endB()
				d.pass(continueWait)
			}
			d.start(a)
			d.pass(period)
			a.cutOff = false
			d.pass(period)
			if !successorEndsFirst {
				d.start(d.nodes[1]) // its order outlasts the other's notification
				endB()
				d.pass(period)
			}
			d.expectWhole(t)
		})
	}
}

func TestFileThatArrivesAfterTheNodesHaveMetIsNotFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		endA, endB := d.rivals()
		d.hangs = true
		endA()
		d.pass(period)

		d.nodes[0].cutOff, d.hangs = false, false
		d.pass(period)
		d.pending[0]()
		d.pass(continueWait)
		d.expect(t, "")

		endB()
		d.pass(period)
		d.expectWhole(t)
	})
}

func TestDoubtEnds(t *testing.T) {
	for _, returns := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			d := newDisks(t)
			a, b := d.nodes[0], d.nodes[1]
			b.down, a.silent = true, []string{"b"}
			d.record(a, false)
			d.pass(period)
			a.silent = nil
			if d.pass(missingWait - time.Minute); len(d.composed) != 1 {
				t.Fatal("the part is deleted in doubt")
			}

			if b.down = !returns; !returns {
				d.pass(time.Minute)
			}
			d.pass(period)
			if d.expect(t, "file of 0 to hook"); len(d.composed) > 0 || a.entries["c"].Meeting != nil {
				t.Errorf("the node returns: %t; on disk %v", returns, d.composed)
			}
		})
	}
}

// The partial file is this recording's own, whichever other node is silent.
func TestWholeFileReplacesThePartialOneInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		a, b := d.nodes[0], d.nodes[1]
		d.record(a, true)
		d.pass(0)
		a.down, d.nodes[2].down, b.silent = true, true, []string{"c"}
		d.record(b, false)
		d.pass(continueWait)

		d.start(a)
		d.pass(period)
		if d.expect(t, "retrying, file of 2 to hook"); d.jobs[len(d.jobs)-1].Lacking {
			t.Errorf("%+v", d.jobs)
		}
	})
}

func TestPartialFileIsReportedAlthoughItsNodeReturnsDuringTheUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		a, b := d.nodes[0], d.nodes[1]
		end := a.begin(true)
		d.composed["part_0"], a.down, d.hangs = a, true, true
		d.record(b, false)
		d.pass(continueWait)

		a.down, d.hangs = false, false
		end()
		d.pass(period)
		d.pending[0]()
		d.pass(period)
		d.expect(t, "retrying, file of 2 to hook")
	})
}

// The first part never settles, so the join is overdue. Another one would not repair the second.
func TestDamagedPartIsNotMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		a, b := d.nodes[0], d.nodes[1]
		a.begin(true)
		a.open, d.composed["part_0"], d.damaged, d.full = 0, a, "part_1", true
		d.record(b, false)
		d.pass(continueWait)

		d.full = false
		time.Sleep(missingWait)
		d.pass(period)
		if d.pass(period); len(d.jobs) != 1 || len(b.entries["c"].Missed) > 0 {
			t.Errorf("%+v", d.jobs)
		}
	})
}

func TestOnlyAComposedFileReopensARecording(t *testing.T) {
	m := Manifest{Reported: true, Last: "1", Covered: 1, Parts: []Part{{Name: "1", Composed: true}, {Name: "2"}, {Name: "3", Empty: true}}}
	if !m.closed() {
		t.Errorf("%+v is open", m)
	}
	if m.Parts[1].Composed = true; m.closed() || m.finalPart() != "2" {
		t.Errorf("%+v ends with %q", m, m.finalPart())
	}
}

func TestNotificationWaitsForFurtherFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDisks(t)
		d.hangs, d.further = true, []File{{Name: "second", Note: "a gap"}, {Name: "third", Note: "an overlap"}}
		d.record(d.nodes[0], false)
		d.pass(period)

		for _, i := range []int{2, 0, 1} {
			d.expect(t, "")
			d.pending[i]()
		}
		if d.expect(t, "file of 0 to hook"); d.outcomes[0].Problem != "a gap: second; an overlap: third" {
			t.Errorf("%+v", d.outcomes)
		}
	})
}

// See docs/develop/formats.md.
func TestStoredMeetingInDoubt(t *testing.T) {
	n := &node{Ledger: &Ledger{}, root: t.TempDir()}
	if err := os.CopyFS(filepath.Join(n.root, Folder, "b"), os.DirFS("../../../../testdata/formats/meeting-2")); err != nil {
		t.Fatal(err)
	}
	n.Open(Options{Root: n.root, Node: "b", Uploads: n, Logger: slog.Default(), Report: func(store.Outcome) {}})
	defer n.close()

	e := n.entries["c"]
	r := e.Meeting.Result
	if !e.closed() || e.Covered != 2 || fmt.Sprint(e.Missed, e.Returned, r.Missed) != "[part_0] [part_0] [part_0]" || !slices.Equal(e.Meeting.Silent, []string{"a"}) || !slices.Equal(e.Meeting.Held, []string{"part_1"}) {
		t.Errorf("%+v with %+v", e, e.Meeting)
	}
	if got := fmt.Sprintln(r.Began, r.Notes, r.Late, r.Basis, r.Further); got != "1798804800000000000 a gap true 2 [{meeting_from_1.mp4 talk_from_1.mp4 1798812000000000000 3s 5 why s3://b/talk_from_1.mp4}]\n" {
		t.Error(got)
	}
}
